//! A friends' feed as one reducer over several streams. Each friendship is a space of two members,
//! so friends do not see each other's posts.
//!
//! ```sh
//! rhizome --dir FOLDER space friend ben@example.org
//! cargo run -p rhizome-sdk --example feed -- FOLDER Hello, friends
//! cargo run -p rhizome-sdk --example feed -- FOLDER
//! ```

use rhizome_sdk::{App, Error, Event, Reducer, Reduction, Rhizome, Stream};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const POSTS_MAX: usize = 200;
const TEXT_BYTES_MAX: usize = 500;

#[derive(Deserialize, Serialize)]
struct Post {
    author: String,
    text: String,
}

struct Latest;

impl Reducer for Latest {
    type State = Vec<Post>;
    const NAME: &'static str = "latest";
    const VERSION: u32 = 1;

    fn step(&self, mut posts: Vec<Post>, event: Event<'_>) -> Result<Vec<Post>, Error> {
        // These events come from other people, who must not be able to overfill the state.
        let mut text: String = event.data()?;
        if event.kind != "posted" || !event.key.is_empty() {
            return Err(event.reject("not a post"));
        }
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
        posts.push(Post { author: event.author.to_owned(), text });
        posts.drain(..posts.len().saturating_sub(POSTS_MAX));
        Ok(posts)
    }
}

pub(crate) struct Feed {
    /// Where the user posts: a private stream, and one in each friend's space.
    outgoing: Vec<Stream>,
    /// Handles by member id.
    friends: BTreeMap<String, String>,
    posts: Reduction<Vec<Post>>,
}

impl Feed {
    pub(crate) async fn open(rhizome: &Rhizome) -> Result<Self, Error> {
        let app = App::new("org.example.feed");
        let mut outgoing = vec![rhizome.connect(app.clone())?.stream("own")?];
        let (mut from, mut friends) = (outgoing.clone(), BTreeMap::new());
        for friend in rhizome.spaces().friends().await?.into_iter().filter(|it| it.accepted) {
            let space = rhizome.spaces().open(&friend.space).await?;
            // Each member posts to a stream named by their id.
            for member in space.info().await?.members {
                let stream = space.connect(app.clone())?.stream(&member.id)?;
                if member.me {
                    outgoing.push(stream);
                } else {
                    from.push(stream);
                    friends.insert(member.id, friend.handle.clone());
                }
            }
        }
        let posts = rhizome.reduce(Latest, &Vec::from_iter(&from)).await?;
        Ok(Self { outgoing, friends, posts })
    }

    pub(crate) async fn post(&self, text: &str) -> Result<(), Error> {
        for stream in &self.outgoing {
            stream.emit("posted", &text).await?;
        }
        Ok(())
    }

    pub(crate) async fn changed(&mut self) -> Result<(), Error> {
        self.posts.changed().await.map(drop)
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        let line = |Post { author, text }: &Post| {
            let name = self.friends.get(author).map_or("me", String::as_str);
            format!("{name}: {text}").replace(char::is_control, " ")
        };
        self.posts.state().iter().map(line).collect()
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let Some((folder, text)) = words.split_first() else {
        println!("usage: feed FOLDER [TEXT]; without a text, it follows the feed");
        return Ok(());
    };
    let rhizome = Rhizome::open(folder).await?;
    let mut feed = Feed::open(&rhizome).await?;
    if !text.is_empty() {
        let posted = feed.post(&text.join(" ")).await;
        rhizome.close().await;
        return posted;
    }
    loop {
        println!("{}\n", feed.lines().join("\n"));
        feed.changed().await?;
    }
}
