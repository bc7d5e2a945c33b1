//! The hidden paths that apps and WebDAV accounts cannot change: those that configure a sync
//! program, and those from which other programs run commands or take credentials.
//!
//! No list of programs is complete, so the usual forms of their file names are protected too.
//! Each list is separated by spaces and omits the leading dot.

/// Settings of sync programs. `.rhizomeignore` decides which private files are uploaded.
const SYNC: &str = "rhizomeignore stignore stglobalignore stfolder dropbox dropboxignore \
    megaignore rcloneignore rsync-filter sync-exclude.lst unison syncthing";

/// Files, and directories with everything in them.
const COMMANDS: &str = "git gitmodules githooks github gitea forgejo gitlab hg hgsub svn bzr jj sl \
    husky circleci buildkite devcontainer vscode vscode-server idea run fleet zed vs settings \
    project classpath metadata externaltoolbuilders cursor claude codex gemini windsurf continue \
    config local cache ssh gnupg aws azure kube docker terraform ansible cargo rustup npm yarn bun \
    deno nvm node_modules mvn m2 gradle sbt bundle gem venv tox nox pyenv rbenv asdf mise conda \
    direnv ipython jupyter julia vim nvim emacs spacemacs doom atom oh-my-zsh zprezto zsh bash \
    fish tmux mozilla thunderbird wine var kde gnome xmonad fluxbox termux env flaskenv renviron \
    pam_environment forward qmail rhosts shosts mailcap mailfilter htaccess htpasswd xsession \
    xclients xresources xdefaults directory autorun autoopen rspec pth tool-versions exports \
    functions path extra ghci latexmk guile rdata justfile erlang simplecov lefthook dotfiles \
    clangd gnus lein stack helix";

/// Endings of a name without an extension, as in `.bashrc`, `.zprofile` and `.gdbinit`.
const ENDINGS: &str = "rc profile login logout env init aliases config credentials completion \
    hooks rules -version";

/// Prefixes of the files of shells and of Rhizome.
const PREFIXES: &str = "bash_ zsh_ zcomp rhizome";

/// Extensions of programs.
const SCRIPTS: &str = "sh bash zsh fish ps1 bat cmd exe dll so dylib jar js cjs mjs ts cts mts py \
    pth rb pl php lua el vim desktop service zwc exs erl clj kts groovy gradle r jl tcl nu vbs \
    lnk command";

/// Extensions of a hidden settings file, such as `.gitlab-ci.yml` or `.mcp.json`.
const SETTINGS: &str = "json jsonc json5 yml yaml toml ini cfg conf config";

/// Names, without extension, that hold commands in any hidden directory.
const INNER: &str = "bin hooks plugins extensions scripts commands workflows autostart config \
    settings tasks launch mcp init startup credentials community-plugins";

/// Hidden directories of users' own files, in which no program looks for commands.
const CONTENT: &str = "trash trashes stversions rsync-partial ~tmp~ temporaryitems";

/// Whether a path, or a directory that contains it, is protected.
pub(super) fn is_protected(path: &str) -> bool {
    let mut hidden_parent: Option<String> = None;
    for name in path.split(['/', '\\']).map(folded) {
        if hidden_parent.as_deref().is_some_and(|parent| is_protected_within(parent, &name)) {
            return true;
        }
        // The Finder stores the attributes of `NAME` in `._NAME`.
        let Some(name) = name.strip_prefix('.').filter(|it| !it.starts_with('_')) else { continue };
        if is_protected_name(name) {
            return true;
        }
        if !lists(CONTENT, name) && !name.starts_with("trash-") {
            hidden_parent = Some(name.to_owned());
        }
    }
    false
}

/// A name as the most lenient file system compares it. macOS ignores case and some invisible
/// characters; Windows ignores final dots and spaces, and takes a colon for the start of a stream.
fn folded(name: &str) -> String {
    let is_visible = |letter: &char| {
        !matches!(letter, '\u{200c}'..='\u{200f}' | '\u{202a}'..='\u{202e}')
            && !matches!(letter, '\u{206a}'..='\u{206f}' | '\u{feff}')
    };
    let name: String = name.chars().take_while(|it| *it != ':').filter(is_visible).collect();
    name.trim_end_matches(['.', ' ']).to_lowercase().to_uppercase().to_lowercase()
}

fn is_protected_name(name: &str) -> bool {
    if lists(SYNC, name) || lists(COMMANDS, name) || lists(INNER, name) {
        return true;
    }
    let variants = "d local dev development prod production staging test";
    match name.rsplit_once('.') {
        Some((base, variant)) if lists(variants, variant) => is_protected_name(base),
        Some((_, extension)) => lists(SCRIPTS, extension) || lists(SETTINGS, extension),
        None => {
            ENDINGS.split(' ').any(|ending| name.ends_with(ending))
                || PREFIXES.split(' ').any(|prefix| name.starts_with(prefix))
        }
    }
}

fn is_protected_within(hidden_parent: &str, name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default();
    let extension = name.rsplit_once('.').map_or("", |it| it.1);
    // Joplin and Obsidian keep their data as JSON in hidden directories.
    let is_settings = lists(SETTINGS, extension) && !extension.starts_with("json");
    // Resilio Sync keeps its settings in a directory that Joplin also uses.
    let is_resilio = hidden_parent == "sync" && lists("id ignorelist streamslist", stem);
    lists(SCRIPTS, extension) || is_settings || is_resilio || lists(INNER, stem)
}

fn lists(list: &str, name: &str) -> bool {
    list.split(' ').any(|listed| listed == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_and_temporary_files_are_not_protected() {
        let paths = "a/config.js .lock .lock/a.json .sync/version.txt .resource/0a1b .gitignore \
            a/.gitkeep .gitattributes .nomedia .notes.txt.Ab3dEf .run.sh.x0Zqrc .config.Ab3dEf \
            .a.js.swp .DS_Store ._a.js ._.bashrc .~lock.a.odt# .obsidian/app.json .trash/a.js \
            .Trash-1000/files/config .thumbnails/a.png .goutputstream-X1Y2Z3 .app/state.json";
        for path in paths.split(' ') {
            assert!(!is_protected(path), "{path}");
        }
    }

    #[test]
    fn sync_settings_and_commands_are_protected_in_every_spelling() {
        let paths = ".rhizomeignore a/.RhizomeIgnore .rhizomeignore/a .stignore .sync/IgnoreList \
            .git a/.git/hooks/pre-commit .git./config .g\u{200c}it/config \u{feff}.git/config \
            .git::$INDEX_ALLOCATION/config a\\.git\\config .ſsh/authorized_keys .bashrc .zshenv \
            .bash_profile .bashrc.d/a .zshrc.local .envrc .env .env.production.local .npmrc \
            .gitconfig .gdbinit .config/autostart/a.desktop .vscode/tasks.json .mcp.json \
            .github/workflows/a.yml .gitlab-ci.yml .eslintrc.cjs .dir-locals.el .tmux.conf \
            .obsidian/plugins/a/data.json .obsidian/community-plugins.json .new/hooks/a \
            .new/a/b.py .new/settings.local.json .trash/.git/config .htaccess .git/._config \
            .hooks/pre-commit .git-hooks/pre-push .bin/ls .RData .iex.exs .justfile .cursorrules \
            .python-version .woodpecker/build.yml .new/languages.toml";
        for path in paths.split(' ') {
            assert!(is_protected(path), "{path}");
        }
    }
}
