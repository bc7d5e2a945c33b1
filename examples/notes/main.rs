//! A note that several people write at once, in a terminal. Run it twice on one folder, or on two
//! linked devices, and type. To write with other people, add the name of a space or an invite link.
//!
//! ```sh
//! cargo run -p rhizome-sdk --example notes -- FOLDER shopping
//! cargo run -p rhizome-sdk --example notes -- FOLDER packing Trip
//! ```
#![expect(clippy::disallowed_methods, reason = "a program: the keyboard has a thread of its own")]

use console::{Key, Term};
use rhizome_sdk::{
    App, Code, Database, DocumentRef, Error, Presence, PresenceWatch, Present, Rhizome, Space,
    Splice, Text,
};
use serde::{Deserialize, Serialize};
use std::io::{self, Write};
use std::time::Duration;
use tokio::sync::mpsc;

/// How long what is typed is gathered: a keystroke alone costs as much as a sentence.
const GATHERING: Duration = Duration::from_millis(50);

/// One note.
#[derive(Debug, Serialize, Deserialize)]
struct Note {
    body: String,
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let ([folder, name] | [folder, name, _]) = words.as_slice() else {
        println!("usage: notes FOLDER NAME [SPACE | LINK]");
        return Ok(());
    };
    let rhizome = Rhizome::open(folder).await?;
    let space = match words.get(2) {
        Some(wanted) => Some(space(&rhizome, wanted).await?),
        None => None,
    };
    let db = space.as_ref().map_or_else(|| rhizome.connect(app()), |it| it.connect(app()))?;
    let note = note(&db, name).await?;
    let done = write(&note, space.map(|it| it.presence(&app(), note.path()))).await;
    rhizome.close().await;
    done
}

fn app() -> App {
    App::new("org.example.notes").read_write("notes")
}

/// Joins a space with a link, or opens it by name.
async fn space(rhizome: &Rhizome, wanted: &str) -> Result<Space, Error> {
    let spaces = rhizome.spaces();
    if wanted.contains('#') { spaces.join(wanted).await } else { spaces.open(wanted).await }
}

/// The note of that name; an empty one if there is none yet.
async fn note(db: &Database, name: &str) -> Result<DocumentRef<Note>, Error> {
    let note = db.collection::<Note>("notes")?.doc(name)?;
    match note.create(&Note { body: String::new() }).await {
        Err(error) if error.code() != Code::AlreadyExists => Err(error),
        _ => Ok(note),
    }
}

/// Shows the note and takes what is typed, until Escape.
async fn write(note: &DocumentRef<Note>, presence: Option<Presence>) -> Result<(), Error> {
    let mut editor = Editor::open(note).await?;
    let mut news = note.watch().await?;
    let mut keys = keys();
    let mut others = match &presence {
        Some(presence) => Some(presence.watch().await?),
        None => None,
    };
    let mut published = None;
    loop {
        if let Some(presence) = &presence
            && published.replace(editor.line()) != published
        {
            presence.set(&published).await?;
        }
        // A terminal that is gone tells so by its keys.
        let _ = editor.draw(&mut Term::stdout());
        tokio::select! {
            key = keys.recv() => match key {
                None | Some(Key::Escape | Key::CtrlC) => return editor.save().await,
                Some(key) => editor.press(&key),
            },
            () = tokio::time::sleep(GATHERING), if !editor.typed.is_empty() => editor.save().await?,
            peers = next_peers(others.as_mut()) => editor.peers = peers?,
            heard = news.next() => {
                heard?;
                editor.refresh().await?;
            }
        }
    }
}

/// The next positions of other people. A private note has none.
async fn next_peers(watch: Option<&mut PresenceWatch>) -> Result<Vec<Present>, Error> {
    match watch {
        Some(watch) => watch.next().await,
        None => std::future::pending().await,
    }
}

/// What is typed, read by a thread of its own: terminals know no waiting but that.
fn keys() -> mpsc::UnboundedReceiver<Key> {
    let (tell, heard) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        while let Ok(key) = Term::stdout().read_key_raw() {
            if tell.send(key).is_err() {
                break;
            }
        }
    });
    heard
}

/// The text as it is shown, with a cursor in it.
struct Editor {
    text: Text,
    shown: String,
    /// Counts characters.
    cursor: usize,
    /// What was typed and is not saved yet.
    typed: Vec<Splice>,
    /// The other people in the note, each with a line number.
    peers: Vec<Present>,
}

impl Editor {
    async fn open(note: &DocumentRef<Note>) -> Result<Self, Error> {
        let text = note.text("body").await?;
        let shown = text.as_str().to_owned();
        Ok(Self {
            cursor: shown.chars().count(),
            shown,
            text,
            typed: Vec::new(),
            peers: Vec::new(),
        })
    }

    fn line(&self) -> usize {
        1 + self.shown.chars().take(self.cursor).filter(|one| *one == '\n').count()
    }

    fn press(&mut self, key: &Key) {
        let end = self.shown.chars().count();
        let (at, delete, insert) = match key {
            Key::Char(letter) => (self.cursor, 0, letter.to_string()),
            Key::Enter => (self.cursor, 0, "\n".to_owned()),
            Key::Backspace if self.cursor > 0 => (self.cursor - 1, 1, String::new()),
            Key::Del if self.cursor < end => (self.cursor, 1, String::new()),
            Key::ArrowLeft => return self.cursor = self.cursor.saturating_sub(1),
            Key::ArrowRight => return self.cursor = end.min(self.cursor + 1),
            Key::Home => return self.cursor = 0,
            Key::End => return self.cursor = end,
            _ => return,
        };
        let splice = Splice { at, delete, insert };
        self.take(&splice);
        self.cursor = splice.at + splice.insert.chars().count();
        self.typed.push(splice);
    }

    /// Changes what is shown; the cursor keeps its place among the letters.
    fn take(&mut self, splice: &Splice) {
        splice.apply(&mut self.shown);
        self.cursor = splice.moves(self.cursor);
    }

    async fn save(&mut self) -> Result<(), Error> {
        let typed = std::mem::take(&mut self.typed);
        self.text.edit(&typed).await?;
        Ok(())
    }

    /// Brings in what others wrote.
    async fn refresh(&mut self) -> Result<(), Error> {
        self.save().await?;
        for change in self.text.refresh().await? {
            self.take(&change);
        }
        Ok(())
    }

    fn draw(&self, term: &mut Term) -> io::Result<()> {
        let at = self.shown.char_indices().nth(self.cursor).map_or(self.shown.len(), |(at, _)| at);
        // Other people's text must not control the terminal.
        let plain = |text: &str| text.replace(|one: char| one.is_control() && one != '\n', " ");
        let (before, after) = (plain(&self.shown[..at]), plain(&self.shown[at..]));
        let peer = |peer: &Present| plain(&format!("\n{} is on line {}", peer.name, peer.value));
        let peers: String = self.peers.iter().map(peer).collect();
        term.clear_screen()?;
        // The terminal keeps the place of the cursor (DECSC, DECRC), wherever its lines break.
        write!(term, "{before}\x1b7{after}\n\n— Press Escape to quit —{peers}\x1b8")?;
        term.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(editor: &mut Editor, text: &str) {
        text.chars().for_each(|letter| editor.press(&Key::Char(letter)));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn two_people_write_one_note_in_two_programs() {
        let folder = tempfile::tempdir().unwrap();
        let first = Rhizome::open(folder.path()).await.unwrap();
        let second = Rhizome::open(folder.path()).await.unwrap();
        edit_together(&first.connect(app()).unwrap(), &second.connect(app()).unwrap()).await;
        first.close().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn two_identities_write_one_note_in_a_space() {
        let folder = tempfile::tempdir().unwrap();
        let ana = Rhizome::open(folder.path().join("ana")).await.unwrap();
        let ben = Rhizome::open(folder.path().join("ben")).await.unwrap();
        let hers = ana.spaces().create("Trip").await.unwrap();
        let his =
            space(&ben, &hers.invite(rhizome_sdk::Role::Writer).await.unwrap()).await.unwrap();
        edit_together(&hers.connect(app()).unwrap(), &his.connect(app()).unwrap()).await;
        tokio::join!(ana.close(), ben.close());
    }

    async fn shows(db: &Database, text: &str) {
        let note = db.collection::<Note>("notes").unwrap().doc("list").unwrap();
        let arrived = async {
            while note.get().await.unwrap().is_none_or(|note| note.data.body != text) {
                tokio::time::sleep(GATHERING).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), arrived).await.expect(text);
    }

    async fn edit_together(first: &Database, second: &Database) {
        let mut ana = Editor::open(&note(first, "list").await.unwrap()).await.unwrap();
        write(&mut ana, "milk");
        ana.save().await.unwrap();
        shows(second, "milk").await;
        let mut ben = Editor::open(&note(second, "list").await.unwrap()).await.unwrap();

        write(&mut ben, ", bread");
        ana.press(&Key::Home);
        write(&mut ana, "oat m");
        ana.press(&Key::Del);
        ana.save().await.unwrap();
        shows(second, "oat milk").await;
        ben.refresh().await.unwrap();
        shows(first, "oat milk, bread").await;
        ana.refresh().await.unwrap();
        assert_eq!((&*ana.shown, ana.cursor), ("oat milk, bread", 5));
        assert_eq!((&*ben.shown, ben.cursor), ("oat milk, bread", 15));
    }
}
