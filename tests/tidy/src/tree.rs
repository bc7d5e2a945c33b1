//! The files of the tree, read once.

use crate::groups::group_of;
use crate::lexer;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// Folders that hold crates.
const PARENTS: &[&str] = &["root", "trunk", "sdk", "tests"];

/// One text file.
pub struct Source {
    /// Its path below the top folder, with slashes.
    pub path: String,
    /// What is in it.
    pub text: String,
    /// Whether it is compiled for tests only.
    is_test: bool,
}

impl Source {
    /// A sample for a rule's own test.
    pub fn sample(path: &str, text: &str) -> Self {
        Self { path: path.to_owned(), text: text.to_owned(), is_test: false }
    }

    /// Whether it is compiled for tests only.
    pub fn is_test(&self) -> bool {
        self.is_test
    }

    /// The name of its crate's folder.
    pub fn crate_name(&self) -> Option<&str> {
        self.parts_from_crate().next()
    }

    /// The entry of its crate's folder that contains it, such as `src` or `tests`.
    fn crate_entry(&self) -> Option<&str> {
        self.parts_from_crate().nth(1)
    }

    fn parts_from_crate(&self) -> impl Iterator<Item = &str> {
        self.path.split('/').skip(if group_of(&self.path).is_some() { 2 } else { 1 })
    }
}

/// One crate.
pub struct Crate {
    /// Its folder below the top folder.
    pub folder: String,
    /// Its Cargo.toml.
    pub manifest: toml::Table,
}

impl Crate {
    /// Names of the packages in one table of dependencies.
    pub fn packages(&self, table: &str) -> Vec<String> {
        let table = self.manifest.get(table).and_then(toml::Value::as_table);
        table.map(|table| table.keys().cloned().collect()).unwrap_or_default()
    }
}

/// The top folder.
pub fn top() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(2).unwrap().to_owned()
}

/// All Rust sources of crates, and the examples.
pub fn rust() -> &'static [Source] {
    static SOURCES: LazyLock<Vec<Source>> = LazyLock::new(|| {
        let mut sources = Vec::new();
        let folders = PARENTS.iter().chain(&["examples"]);
        folders.for_each(|folder| read(&top().join(folder), "rs", &mut sources));
        mark_tests(&mut sources);
        sources
    });
    &SOURCES
}

/// The JavaScript and TypeScript files of the SDK and the console, without build output.
pub fn javascript() -> Vec<Source> {
    let mut sources = Vec::new();
    for ending in ["js", "mjs", "ts", "tsx"] {
        ["sdk", "trunk"].iter().for_each(|folder| read(&top().join(folder), ending, &mut sources));
    }
    sources.retain(|it| !it.path.starts_with("sdk/js/wasm/") && !it.path.contains("/dist/"));
    for source in &mut sources {
        source.is_test = matches!(source.crate_entry(), Some("test" | "tests"));
    }
    sources
}

/// Marks the crates of tests, the test targets of others, and modules that say `#[cfg(test)]`.
fn mark_tests(sources: &mut [Source]) {
    let mut begins: Vec<String> = Vec::new();
    for source in sources.iter() {
        let (folder, file) = source.path.rsplit_once('/').unwrap();
        let folder = match file {
            "lib.rs" | "main.rs" | "mod.rs" => folder.to_owned(),
            _ => source.path.trim_end_matches(".rs").to_owned(),
        };
        let modules = lexer::test_modules(&source.text).into_iter();
        begins.extend(
            modules.flat_map(|name| ["/", ".rs"].map(|end| format!("{folder}/{name}{end}"))),
        );
    }
    for source in sources {
        let path = &source.path;
        let target = source.crate_entry() == Some("tests");
        source.is_test = target
            || path.starts_with("tests/")
            || begins.iter().any(|begin| path.starts_with(begin));
    }
}

/// Folders whose contents came from elsewhere, as they are.
const ELSEWHERE: [&str; 3] = ["node_modules", "spec", "target"];

/// All Markdown pages of the project, those of the samples left out.
pub fn pages() -> Vec<Source> {
    let mut pages = Vec::new();
    read(&top().join("docs"), "md", &mut pages);
    read(&top().join("tests"), "md", &mut pages);
    for name in ["CHANGELOG.md", "README.md"] {
        pages.push(Source::sample(name, &std::fs::read_to_string(top().join(name)).unwrap()));
    }
    pages
}

/// All crates of the workspace.
pub fn crates() -> Vec<Crate> {
    let mut crates = Vec::new();
    let groups = names(&top().join("trunk")).into_iter().map(|name| format!("trunk/{name}"));
    for parent in PARENTS.iter().map(ToString::to_string).chain(groups) {
        if top().join(&parent).join("Cargo.toml").exists() {
            continue;
        }
        for folder in names(&top().join(&parent)) {
            let folder = format!("{parent}/{folder}");
            let Ok(text) = std::fs::read_to_string(top().join(&folder).join("Cargo.toml")) else {
                continue;
            };
            crates.push(Crate { folder, manifest: text.parse().unwrap() });
        }
    }
    crates
}

/// The output of `cargo tree ARGUMENTS`, one package a line.
pub fn cargo_tree(arguments: &str) -> String {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none"])
        .args(arguments.split(' '))
        .current_dir(top())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Names in a folder, ascending.
pub fn names(folder: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let name = |entry: std::io::Result<std::fs::DirEntry>| {
        entry.unwrap().file_name().into_string().unwrap()
    };
    let mut names: Vec<String> = entries.map(name).collect();
    names.sort();
    names
}

fn read(folder: &Path, ending: &str, sources: &mut Vec<Source>) {
    for name in names(folder) {
        let path = folder.join(&name);
        if path.is_dir() && !ELSEWHERE.contains(&&*name) && !name.starts_with('.') {
            read(&path, ending, sources);
        } else if path.extension().is_some_and(|found| found == ending) {
            let text = std::fs::read_to_string(&path).unwrap();
            let path = path.strip_prefix(top()).unwrap().to_str().unwrap().replace('\\', "/");
            sources.push(Source { path, text, is_test: false });
        }
    }
}
