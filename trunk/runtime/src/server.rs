//! A pod that serves its folder: to be run until somebody asks it to end.

use crate::pod::Boxed;
use crate::{Pod, PodError, PodOptions, PodSettings};
use rhizome_api::{ApiError, Problem};
use rhizome_home::platform::{self, Claim};
use rhizome_http::Extension;

/// Starts a pod, shows it to `started`, serves its local API, and returns when it is asked to end.
/// It is for a process that ends then, and keeps its claim to the folder until it does: its ports
/// are open for as long, and whoever waits for the folder needs them.
pub async fn run(options: PodOptions, started: impl FnOnce(&Pod)) -> Result<Claim, ApiError> {
    run_with(options, PodSettings::default(), started).await
}

/// Like [`run`], with further settings.
///
/// # Errors
///
/// Fails if the pod cannot start, or cannot serve its local API.
pub async fn run_with(
    options: PodOptions,
    settings: PodSettings,
    started: impl FnOnce(&Pod),
) -> Result<Claim, ApiError> {
    run_extended(options, settings, Extension::default(), started).await
}

/// Like [`run_with`], with a feature of the program. Not part of the stable interface.
#[doc(hidden)]
pub async fn run_extended(
    options: PodOptions,
    settings: PodSettings,
    extension: Extension,
    started: impl FnOnce(&Pod),
) -> Result<Claim, ApiError> {
    if rhizome_seal::UNSEALED {
        let message = "this is a test build without encryption; it must not store real data";
        return Err(ApiError::new(Problem::INTERNAL, message));
    }
    let server =
        PodServer::start_with(options, settings, extension).await.map_err(|error| error.told())?;
    started(server.pod());
    let served = server.answer().await;
    // What is written at the end would go into the folder that has its name now. The process ends
    // next, so that to leave it out loses no more than a power cut does.
    if !server.pod.is_moved() {
        server.pod.stop().await;
    }
    served.map(|()| server.claim).map_err(|error| error.told())
}

/// A pod that has its folder for itself, and lets others ask it.
pub struct PodServer {
    pod: Pod,
    claim: Claim,
}

impl PodServer {
    /// Starts the pod. [`PodError::Claim`] of the kind [`std::io::ErrorKind::AddrInUse`] says that
    /// another process serves the folder: a [`crate::Client`] asks that one.
    pub async fn start(options: PodOptions) -> Result<Self, PodError> {
        Self::start_with(options, PodSettings::default(), Extension::default()).await
    }

    async fn start_with(
        options: PodOptions,
        settings: PodSettings,
        extension: Extension,
    ) -> Result<Self, PodError> {
        crate::check_folder(&options.dir)?;
        let claim = platform::claim(&options.dir).await.map_err(PodError::Claim)?;
        Ok(Self { pod: Pod::start_boxed(options, settings, extension).await?, claim })
    }

    /// The pod.
    #[must_use]
    pub const fn pod(&self) -> &Pod {
        &self.pod
    }

    /// Serves the local API until the pod is asked to end, and ends it.
    pub async fn serve(self) -> Result<(), PodError> {
        let served = self.answer().await;
        self.pod.stop().await;
        drop(self.claim);
        served
    }

    fn answer(&self) -> Boxed<()> {
        let node = self.pod.node.clone();
        Box::pin(async { rhizome_http::owner::serve(node).await.map_err(PodError::Serve) })
    }
}
