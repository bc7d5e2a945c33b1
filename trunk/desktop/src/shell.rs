//! Polls the pod and performs the user's actions, on a thread beside the tray's.

use crate::instance::Instance;
use crate::notices::{self, Announced};
use crate::view::{Action, Notice, Page, Update, Updates};
use crate::{platform, reminders, summary, window};
use rhizome_api::calendar::RemindersRequest;
use rhizome_api::console::OpenRequest;
use rhizome_api::folder::{FolderRequest, FolderStatus};
use rhizome_api::{
    CalendarReminders, ConsoleOpen, Empty, FolderList, FolderPause, FolderResume, Method, PodPing,
    Status,
};
use rhizome_home::client::Client;
use rhizome_home::clock;
use std::io;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

/// The longest delay of a notification.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// A suspended pod accepts connections, but never responds.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts the pod, and runs until the user quits or the session ends.
pub fn run(instance: Instance, with_window: bool) -> io::Result<()> {
    let pod = Pod::new(&instance)?;
    let (sender, actions) = channel();
    platform::run(sender, move |updates| {
        let shell = Shell {
            instance,
            pod,
            updates,
            announced: Announced::default(),
            reminded: Announced::default(),
            started_ms: clock::now_ms(),
            failures: 0,
        };
        std::thread::spawn(move || shell.run(with_window, &actions));
    });
    Ok(())
}

/// Opens a window while another shell owns the tray icon.
pub fn open_once(instance: &Instance) -> io::Result<()> {
    open(instance, &Pod::new(instance)?, Page::Home)
}

struct Shell {
    instance: Instance,
    pod: Pod,
    updates: Updates,
    announced: Announced,
    reminded: Announced,
    started_ms: u64,
    /// Consecutive polls without a response.
    failures: u32,
}

impl Shell {
    fn run(mut self, with_window: bool, actions: &Receiver<Action>) {
        (self.updates)(Update::View(summary::starting()));
        let mut result = match with_window {
            true => self.perform(Action::Open(Page::Home)),
            false => start_pod(&self.instance, &self.pod),
        };
        loop {
            if let Err(error) = result {
                eprintln!("{error}");
                self.notify(Notice::new("Rhizome has a problem", error.to_string(), Page::Home));
            }
            if self.poll().is_err() {
                (self.updates)(Update::View(summary::unreachable()));
                self.failures += 1;
                // A single failure may be a restart.
                if self.failures == 2 {
                    self.notify(notices::stopped());
                }
            }
            result = self.perform(actions.recv_timeout(POLL_INTERVAL).unwrap_or(Action::Refresh));
        }
    }

    fn poll(&mut self) -> io::Result<()> {
        let status = self.pod.call::<Status>(&Empty {})?;
        self.failures = 0;
        // The other calls fail without an open identity, which the status reports.
        let folders = &self.folders().unwrap_or_default();
        let mut new = self.announced.update(notices::problems(&status, folders, self.started_ms));
        new.extend(self.new_reminders(status.now_ms).unwrap_or_default());
        for notice in new {
            self.notify(notice);
        }
        (self.updates)(Update::View(summary::running(&status, folders)));
        Ok(())
    }

    fn new_reminders(&mut self, now_ms: u64) -> io::Result<Vec<Notice>> {
        let request = RemindersRequest { time_zone: reminders::local_zone() };
        let due = self.pod.call::<CalendarReminders>(&request)?.reminders;
        let zone = request.time_zone.as_deref();
        Ok(self.reminded.update(reminders::notices(&due, zone, now_ms.cast_signed())))
    }

    fn perform(&self, action: Action) -> io::Result<()> {
        match action {
            Action::Open(page) => open(&self.instance, &self.pod, page),
            Action::OpenFolder(dir) => open::that_detached(dir),
            Action::Pause => self.for_folders::<FolderPause>(summary::is_active),
            Action::Resume => self.for_folders::<FolderResume>(summary::is_paused_by_user),
            Action::Refresh => Ok(()),
            Action::Quit => {
                self.instance.rhizome(&["stop"])?;
                std::process::exit(0)
            }
        }
    }

    fn for_folders<M>(&self, applies: fn(&FolderStatus) -> bool) -> io::Result<()>
    where
        M: Method<Request = FolderRequest>,
    {
        for folder in self.folders()?.into_iter().filter(applies).filter_map(|it| it.dir) {
            self.pod.call::<M>(&FolderRequest { folder })?;
        }
        Ok(())
    }

    fn folders(&self) -> io::Result<Vec<FolderStatus>> {
        Ok(self.pod.call::<FolderList>(&Empty {})?.folders)
    }

    fn notify(&self, notice: Notice) {
        (self.updates)(Update::Notice(notice));
    }
}

/// A blocking client of the local API.
struct Pod {
    client: Client,
    runtime: Runtime,
}

impl Pod {
    fn new(instance: &Instance) -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        Ok(Self { client: Client::new(instance.dir()), runtime })
    }

    fn call<M: Method>(&self, request: &M::Request) -> io::Result<M::Answer> {
        let call =
            async { tokio::time::timeout(CALL_TIMEOUT, self.client.call::<M>(request)).await };
        let response = self.runtime.block_on(call)?;
        response.map(|(answer, _)| answer).map_err(|error| io::Error::other(error.message))
    }
}

/// Any command starts the pod. This one also works before the first identity exists.
///
/// After an update, commands refuse the pod of the previous release, so it is restarted. A host is
/// left to its operator, because it would stay off.
fn start_pod(instance: &Instance, pod: &Pod) -> io::Result<()> {
    let start = || instance.rhizome(&["identity", "list"]).map(drop);
    let Err(error) = start() else { return Ok(()) };
    let is_replaced = pod.call::<PodPing>(&Empty {}).is_ok_and(|ping| ping.replaced);
    if !is_replaced || rhizome_home::is_host(instance.dir()) {
        return Err(error);
    }
    instance.rhizome(&["stop"])?;
    start()
}

fn open(instance: &Instance, pod: &Pod, page: Page) -> io::Result<()> {
    start_pod(instance, pod)?;
    if !platform::has_display() {
        return Err(io::Error::other("cannot open a window: this session has no display"));
    }
    let link = pod.call::<ConsoleOpen>(&OpenRequest { same_user: true })?;
    // Where the link is a private file, that file passes its fragment on.
    let separator = if link.url.expose().contains('#') { "/" } else { "#/" };
    if !window::open(&format!("{}{separator}{}", link.url.expose(), page.id())) {
        instance.rhizome(&["open"])?;
    }
    Ok(())
}
