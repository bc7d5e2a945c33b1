//! Where an application begins: a folder, with a replica in this process or a pod that has it open.

mod calls;

use crate::app::App;
use crate::database::Database;
use crate::embedded::Chosen;
use crate::error::Error;
use crate::folder::{Found, Serving, Successor, find};
use crate::options::Options;
use crate::remote::Remote;
use crate::source::Source;
use crate::turns::Turns;
use crate::viewed::Viewed;
use rhizome_api::device::DeviceKind as ApiKind;
use rhizome_api::identity::CreateRequest;
use rhizome_api::{Empty, IdentityCreate, IdentityList, Problem};
use rhizome_identity::DeviceKind;
use rhizome_runtime::{Client, Pod, PodError, PodOptions, usual_folder};
use rhizome_schema::Code;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::Mutex;

/// What the identity is called that an empty folder gets, and its first device. People give them
/// other names.
const FIRST_IDENTITY: &str = "me";
const FIRST_DEVICE: &str = "this device";

/// An open folder with one identity. Cloning shares it.
#[derive(Clone)]
pub struct Rhizome {
    root: Root,
    turns: Arc<Turns>,
    /// Set in the copy that a [`crate::Space`] holds.
    space: Option<String>,
}

#[derive(Clone)]
enum Root {
    /// A replica in this process.
    Embedded(Arc<Opened>),
    /// The pod of another process, and what opens the folder once that one is gone.
    Remote(Client, Arc<Successor>),
}

/// A pod of this process.
pub(crate) struct Opened {
    pub(crate) pod: Pod,
    /// What serves it to others, if it was opened here.
    serving: Mutex<Option<Serving>>,
}

impl Drop for Opened {
    fn drop(&mut self) {
        // Whoever forgot to close it wants its folder free all the same.
        if self.serving.get_mut().is_some() {
            self.pod.ask_to_stop();
        }
    }
}

/// Gives a pod of another process an identity if it has none, as [`Rhizome::over`] does here.
async fn identify(client: &Client) -> Result<(), Error> {
    if !client.call::<IdentityList>(&Empty {}).await?.0.identities.is_empty() {
        return Ok(());
    }
    let (name, device_name) = (FIRST_IDENTITY.to_owned(), Some(FIRST_DEVICE.to_owned()));
    let request = CreateRequest { name, device_name, kind: Some(ApiKind::Laptop) };
    match client.call::<IdentityCreate>(&request).await {
        // Another program was faster.
        Err(error) if error.id != Problem::EXISTS.id => Err(error.into()),
        _ => Ok(()),
    }
}

impl Rhizome {
    /// Opens the folder `dir`. If a pod has it open already (`rhizome run`, or another program),
    /// that one is asked, and once it is gone, the next one, or a pod that this program opens then;
    /// otherwise the replica runs in this process, and others ask it for as long as this runtime
    /// lasts. An empty folder gets an identity of its own, with this device as its first.
    pub async fn open(dir: impl AsRef<Path>) -> Result<Self, Error> {
        Self::options().open(dir).await
    }

    /// The same, for a replica that the person's other devices reach by themselves.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), rhizome_sdk::Error> {
    /// # let folder = tempfile::tempdir().expect("a folder for the example");
    /// # let address = ([127, 0, 0, 1], 0).into();
    /// let rhizome = rhizome_sdk::Rhizome::options().listen(address).open(&folder).await?;
    /// # rhizome.close().await;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn options() -> Options {
        Options::default()
    }

    pub(crate) async fn open_with(dir: &Path, options: &Options) -> Result<Self, Error> {
        let dir = std::path::absolute(dir).map_err(|error| {
            Error::caused(Code::Unavailable, "cannot access the data folder", error)
        })?;
        let options = options.of_pod(&dir);
        // One that a successor opens may be stopped: it is opened again when it is needed.
        let own = PodOptions { embedded: true, ..options.clone() };
        let Found::Embedded(server) = find(&own).await? else {
            let (client, successor) = Successor::client(options);
            identify(&client).await?;
            return Ok(Self {
                root: Root::Remote(client, successor),
                turns: Arc::default(),
                space: None,
            });
        };
        let opened = Self::over(server.pod().clone())?;
        if let Root::Embedded(opened) = &opened.root {
            *opened.serving.lock().await = Some(tokio::spawn(server.serve()));
        }
        Ok(opened)
    }

    /// Opens the folder of whoever runs this program: where the command line looks, too.
    pub async fn open_usual() -> Result<Self, Error> {
        let missing = || {
            Error::new(
                Code::FailedPrecondition,
                "cannot choose a data folder: no home folder was found",
            )
        };
        Self::open(usual_folder().ok_or_else(missing)?).await
    }

    /// Uses a pod that runs in this process already.
    pub fn over(pod: Pod) -> Result<Self, Error> {
        match pod.current() {
            Err(PodError::NoIdentity) => {
                pod.create_identity(FIRST_IDENTITY, FIRST_DEVICE, DeviceKind::Laptop)?;
            }
            known => drop(known?),
        }
        let root = Root::Embedded(Arc::new(Opened { pod, serving: Mutex::default() }));
        Ok(Self { root, turns: Arc::default(), space: None })
    }

    /// The documents of an app.
    pub fn connect(&self, app: App) -> Result<Database, Error> {
        app.validate()?;
        let source = match &self.root {
            Root::Embedded(opened) => Source::Embedded(Arc::new(Chosen::new(
                Arc::clone(opened),
                app.name(),
                self.space.clone(),
            )?)),
            Root::Remote(client, successor) => {
                let (client, successor) = (client.clone(), Arc::clone(successor));
                Source::Remote(Arc::new(Remote::new(client, successor, app.name())))
            }
        };
        Ok(Database::new(Viewed::new(self.clone(), source), app, Arc::clone(&self.turns)))
    }

    /// The pod underneath, if it runs in this process since the folder was opened: to link devices
    /// and to ask for its state.
    #[must_use]
    pub fn pod(&self) -> Option<&Pod> {
        match &self.root {
            Root::Embedded(opened) => Some(&opened.pod),
            Root::Remote(..) => None,
        }
    }

    /// Writes what is queued, and ends the replica, if it runs in this process. Whoever asks it
    /// afterwards is told `unavailable`.
    pub async fn close(&self) {
        let opened = match &self.root {
            Root::Embedded(opened) => opened,
            Root::Remote(_, successor) => return successor.close().await,
        };
        opened.pod.ask_to_stop();
        let mut serving = opened.serving.lock().await;
        // What it says of its socket does not matter any more.
        let has_ended = match serving.take() {
            Some(serving) => serving.await.is_ok(),
            None => false,
        };
        // Nobody serves it, or the runtime that did is gone.
        if !has_ended {
            opened.pod.stop().await;
        }
    }
}
