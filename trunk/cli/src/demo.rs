//! `rhizome demo`: a laptop, a phone and a cloud peer as real processes on this computer.
//!
//! Each is a process of this very binary with a folder of its own. They talk over loopback through
//! cables that this process holds, cuts below QUIC, and counts the bytes of. Everything shown is
//! asked over their local API, as any other command would ask it; nothing is decided here. When
//! this process ends or is asked to, the pods end with it.

mod figures;
mod floor;
mod folder;
mod network;
mod notes;
mod outage;
mod people;
mod places;
mod recovery;
mod sample;
mod sharing;
mod source;
mod story;

use crate::context::Context;
use crate::platform;
use clap::Args;
use figures::Figures;
use places::Place;
use rhizome_api::recovery::KitAnswer;
use rhizome_api::{ApiError, Envelope, Exit, Problem, schema_name, word};
use std::path::{Path, PathBuf};
use std::time::Instant;
use story::Story;

/// What `--json` calls the answer.
pub(crate) const NAME: &str = "demo";

/// Flags of `demo`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome demo
  rhizome demo ~/notes
  rhizome demo ~/Takeout/Keep --dir ~/demo
")]
pub(crate) struct DemoArgs {
    /// Data to import: a folder or zip of Markdown or Keep notes, or a CSV file [default: twelve
    /// sample notes].
    path: Option<PathBuf>,
    /// Keep the demo folder afterwards (the default).
    #[arg(long, overrides_with = "remove")]
    keep: bool,
    /// Delete the demo folder afterwards.
    #[arg(long, overrides_with = "keep")]
    remove: bool,
}

/// Everything on stage. Dropping it ends the processes.
struct Stage<'a> {
    story: Story<'a>,
    root: PathBuf,
    laptop: Place,
    phone: Place,
    cloud: Place,
    /// A second person's laptop, which runs only while sharing is shown.
    ben: Place,
    /// What `peer add` and `recovery restore` are given, through the cable.
    cloud_invite: String,
    kit: KitAnswer,
    figures: Figures,
}

/// Shows it all, prints what was measured, and leaves stopped pods.
pub(crate) async fn perform(args: DemoArgs, context: &Context) -> Result<Exit, ApiError> {
    tokio::select! {
        shown = Box::pin(show(args, context)) => shown,
        Ok(()) = platform::asked_to_end() => {
            Err(ApiError::new(Problem::INTERRUPTED, "interrupted"))
        }
    }
}

async fn show(args: DemoArgs, context: &Context) -> Result<Exit, ApiError> {
    let since = Instant::now();
    let chosen = source::choose(args.path.as_deref())?;
    let root = folder(context)?;
    let mut stage = set_up(context, root.clone()).await?;
    stage.figures.started_ms = figures::ms(since.elapsed());
    stage
        .story
        .found("started laptop, phone and cloud peer as separate processes", since.elapsed());
    stage.story.note("their traffic passes through UDP proxies that the demo controls");
    people::show(&mut stage).await?;
    notes::show(&mut stage, chosen).await?;
    network::show(&mut stage).await?;
    folder::show(&mut stage).await?;
    outage::show(&mut stage).await?;
    recovery::show(&mut stage).await?;
    sharing::show(&mut stage).await?;
    stage.figures.wire = [&stage.laptop, &stage.phone, &stage.cloud]
        .into_iter()
        .map(Place::carried)
        .fold(figures::Wire::default(), figures::Wire::plus);
    for place in [&mut stage.laptop, &mut stage.phone, &mut stage.cloud] {
        place.stop().await?;
    }
    stage.figures.took_ms = figures::ms(since.elapsed());
    let figures = std::mem::take(&mut stage.figures);
    drop(stage);
    tell(&figures, context);
    leave(&args, &root, context)?;
    Ok(Exit::Ok)
}

/// A folder that is nobody's pod yet.
fn folder(context: &Context) -> Result<PathBuf, ApiError> {
    let root = match &context.named_dir {
        Some(dir) => std::path::absolute(dir).map_err(|error| unusable(dir, &error))?,
        None => {
            let mut name = [0; 6];
            getrandom::fill(&mut name).map_err(|error| {
                ApiError::new(Problem::INTERNAL, "cannot generate a random folder name")
                    .caused_by(&error)
            })?;
            let name: String = name.iter().map(|byte| format!("{byte:02x}")).collect();
            std::env::temp_dir().join(format!("rhizome-demo-{name}"))
        }
    };
    platform::create_private_dir(&root).map_err(|error| unusable(&root, &error))?;
    let mut held = std::fs::read_dir(&root).map_err(|error| unusable(&root, &error))?;
    if held.next().is_some() {
        let message = format!("cannot run the demo: folder {} is not empty", root.display());
        return Err(ApiError::new(Problem::EXISTS, message).hint("rhizome demo --dir NEW_FOLDER"));
    }
    Ok(root)
}

fn unusable(path: &Path, source: &std::io::Error) -> ApiError {
    let message = format!("cannot access folder {}", path.display());
    ApiError::new(Problem::LOCAL_FILE, message).caused_by(source)
}

/// Lays the cables and starts the three processes behind them.
async fn set_up(context: &Context, root: PathBuf) -> Result<Stage<'_>, ApiError> {
    let mut story = Story::new(context);
    story.title(&format!("Three devices on this computer, in {}", root.display()));
    story.chapter("Start");
    let [mut laptop, mut phone, mut cloud, ben] = Place::lay_all(&root).await?;
    tokio::try_join!(laptop.start(), phone.start(), cloud.start())?;
    Ok(Stage {
        story,
        cloud_invite: String::new(),
        kit: KitAnswer::default(),
        figures: Figures { dir: root.display().to_string(), ..Figures::default() },
        root,
        laptop,
        phone,
        cloud,
        ben,
    })
}

/// Prints the figures: as a table, or as one object.
fn tell(figures: &Figures, context: &Context) {
    if context.json {
        context.print_json(&Envelope {
            schema: schema_name(NAME),
            ok: true,
            data: Some(figures),
            error: None,
            warnings: Vec::new(),
        });
    } else {
        context.say("");
        context.print(&figures.table(&context.data));
    }
}

/// Says where the pods are, or removes them.
fn leave(args: &DemoArgs, root: &Path, context: &Context) -> Result<(), ApiError> {
    context.say("");
    if args.remove && !args.keep {
        // Of a link, only that would go.
        let removed = root.canonicalize().and_then(std::fs::remove_dir_all);
        removed.map_err(|error| unusable(root, &error))?;
        context.say("Stopped all pods and deleted their data.");
        return Ok(());
    }
    context.say(&format!("Stopped all pods. Their data is in {}.", root.display()));
    let on = |place: &str, ask: &str| {
        format!("rhizome --dir {} {ask}", word(&root.join(place).to_string_lossy()))
    };
    let (status, notes) = (on("laptop", "status"), on("phone", "data ls notes"));
    context
        .next_steps(&[(&status, "show the laptop's status"), (&notes, "list the phone's notes")]);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_holds_something_is_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        let mut context = Context::for_tests();
        context.named_dir = Some(dir.path().join("new"));
        assert_eq!(folder(&context).unwrap(), dir.path().join("new"));
        context.named_dir = Some(dir.path().to_owned());
        let error = folder(&context).unwrap_err();
        assert_eq!((error.id.as_str(), error.exit), ("RZ-0106", 6));
    }

    #[test]
    fn without_a_name_each_demo_has_a_folder_of_its_own() {
        let context = Context::for_tests();
        let (one, other) = (folder(&context).unwrap(), folder(&context).unwrap());
        assert_ne!(one, other);
        assert!(one.starts_with(std::env::temp_dir()));
        std::fs::remove_dir(one).unwrap();
        std::fs::remove_dir(other).unwrap();
    }

    #[test]
    fn the_later_of_keep_and_remove_counts() {
        let read = |words: &[&str]| {
            let words: Vec<_> = words.iter().map(Into::into).collect();
            match crate::arguments::read(&words).unwrap().command {
                crate::arguments::Command::Demo(args) => args.remove && !args.keep,
                other => panic!("{other:?}"),
            }
        };
        assert!(!read(&["rhizome", "demo"]));
        assert!(read(&["rhizome", "demo", "--keep", "--remove"]));
        assert!(!read(&["rhizome", "demo", "--remove", "--keep"]));
    }
}
