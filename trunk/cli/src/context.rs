//! What every command needs: where the pod is, how to write, whether to ask.

use crate::arguments::Global;
use crate::daemon;
use crate::format::{clean_json, clean_line};
use crate::look::{ColorFacts, Look, Tone};
use crate::service::Service;
use anstream::{AutoStream, ColorChoice};
use rhizome_api::pod::PingAnswer;
use rhizome_api::{ApiError, Envelope, Method, Problem, StreamLine};
use rhizome_home::client::check_not_moved;
use rhizome_pod::{Client, Events, Next, usual_folder};
use std::io::{ErrorKind, IsTerminal, Write};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::timeout;

/// How long a pod may be silent before people are told, and how much longer it is waited for,
/// which is longer than it may take to start.
const SILENT_UNTIL_TOLD: Duration = Duration::from_secs(7);
const SILENT_MAX: Duration = Duration::from_secs(60);

/// Everything about this run of the command that does not depend on which command it is.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    /// The folder of the pod, absolute.
    pub(crate) dir: PathBuf,
    /// The folder, if a flag named it.
    pub(crate) named_dir: Option<PathBuf>,
    /// The space that `--space` named.
    pub(crate) space: Option<String>,
    /// Whether programs read along.
    pub(crate) json: bool,
    /// Whether to assume yes.
    pub(crate) yes: bool,
    /// How data looks, on standard output.
    pub(crate) data: Look,
    /// How messages look, on standard error.
    pub(crate) errors: Look,
    /// Whether a pod may be started.
    start: bool,
    quiet: bool,
    verbose: u8,
    ask: bool,
    animate: bool,
    /// Whether standard output is a terminal.
    terminal: bool,
    sink: Sink,
    /// The client of a command that keeps to one identity.
    staying: Option<Client>,
}

/// Where data and messages go.
#[derive(Clone, Debug)]
enum Sink {
    /// To the standard streams.
    Standard,
    /// To a test: data and messages in the order they were written.
    #[cfg(test)]
    Kept(std::sync::Arc<std::sync::Mutex<String>>),
}

/// Whether standard output was found closed.
static IS_UNREAD: AtomicBool = AtomicBool::new(false);

fn end_if_unread() {
    if IS_UNREAD.load(Ordering::Relaxed) {
        std::process::exit(0);
    }
}

impl Context {
    /// Reads flags, then the environment, then what is usual on this system.
    pub(crate) fn new(global: &Global) -> Result<Self, ApiError> {
        let variable = |name: &str| std::env::var(name).ok();
        let (no_color, force_color) = (variable("NO_COLOR"), variable("FORCE_COLOR"));
        let term = variable("TERM");
        let look = |terminal: bool| Look {
            color: ColorFacts {
                forbidden: global.no_color,
                terminal,
                no_color: no_color.as_deref(),
                force_color: force_color.as_deref(),
                term: term.as_deref(),
            }
            .wanted(),
            plain: global.plain,
            quiet: global.quiet,
            now_ms: rhizome_pod::now_ms(),
        };
        let (out, err) = (std::io::stdout().is_terminal(), std::io::stderr().is_terminal());
        Ok(Self {
            dir: pod_dir(global.dir.clone())?,
            named_dir: global.dir.clone(),
            space: global.space.clone(),
            json: global.json,
            yes: global.yes,
            data: look(out),
            errors: look(err),
            start: !global.no_start,
            quiet: global.quiet,
            verbose: global.verbose,
            ask: std::io::stdin().is_terminal() && err && !global.no_input && !global.json,
            terminal: out,
            sink: Sink::Standard,
            staying: None,
            animate: err && !global.quiet && !global.json && term.as_deref() != Some("dumb"),
        })
    }

    /// A context without terminal, which keeps what is written.
    #[cfg(test)]
    pub(crate) fn for_tests() -> Self {
        Self {
            dir: PathBuf::from("/pod"),
            named_dir: None,
            space: None,
            json: false,
            yes: false,
            data: Look::bare(),
            errors: Look::bare(),
            start: false,
            quiet: false,
            verbose: 0,
            ask: false,
            animate: false,
            terminal: false,
            sink: Sink::Kept(std::sync::Arc::default()),
            staying: None,
        }
    }

    /// What was written so far; messages begin with `2> `.
    #[cfg(test)]
    pub(crate) fn written(&self) -> String {
        match &self.sink {
            Sink::Standard => String::new(),
            Sink::Kept(text) => text.lock().unwrap().clone(),
        }
    }

    /// Whether the person can be asked.
    pub(crate) const fn may_ask(&self) -> bool {
        self.ask
    }

    /// Whether something may move on the screen.
    pub(crate) const fn may_animate(&self) -> bool {
        self.animate
    }

    /// How much a pod in this process should say.
    pub(crate) const fn verbosity(&self) -> u8 {
        self.verbose
    }

    /// The same, for a command that waits for the person in between: it is about the identity in
    /// use now, and is aborted if another one is chosen meanwhile.
    pub(crate) async fn staying(&self) -> Result<Self, ApiError> {
        Ok(Self { staying: Some(self.client().await?.staying().await?), ..self.clone() })
    }

    /// A client of the pod, which is started if need be.
    pub(crate) async fn client(&self) -> Result<Client, ApiError> {
        let (client, ping) = self.patiently(daemon::reach(&self.dir, self.start)).await??;
        check_not_moved(&ping)?;
        if self.verbose > 0 {
            self.say(&format!("connected to pod (pid {}, version {})", ping.pid, ping.version));
        }
        self.check_version(&ping)?;
        if ping.replaced && self.staying.is_none() {
            self.warn(&format!(
                "rhizome was updated since the pod started; {}",
                self.how_to_restart()
            ));
        }
        let client = self.staying.clone().unwrap_or(client);
        Ok(match &self.space {
            Some(space) => client.in_space(space),
            None => client,
        })
    }

    /// Refuses a pod of another release. Another build of this release is accepted.
    fn check_version(&self, ping: &PingAnswer) -> Result<(), ApiError> {
        let (theirs, ours) = (clean_line(&ping.version), env!("CARGO_PKG_VERSION"));
        if theirs == ours {
            return Ok(());
        }
        let message = format!("the running pod has version {theirs}, but this command has {ours}");
        Err(ApiError::new(Problem::POD_NOT_UNDERSTOOD, message).hint(self.how_to_restart()))
    }

    fn how_to_restart(&self) -> &'static str {
        if Service::of(&self.dir).is_installed() {
            "restart its service: rhizome service install"
        } else if rhizome_pod::is_host(&self.dir) {
            // A host that is merely stopped stays off, for all its tenants.
            "restart its service"
        } else {
            "restart it: rhizome stop"
        }
    }

    /// The same without messages or progress, for work in the background.
    pub(crate) fn silent(&self) -> Self {
        Self { quiet: true, animate: false, ask: false, ..self.clone() }
    }

    /// A client of the pod if one runs; none is started. The pod may be of another release, so that
    /// `stop` and `service install` can replace it.
    pub(crate) async fn running_client(&self) -> Result<Option<Client>, ApiError> {
        match self.patiently(daemon::reach(&self.dir, false)).await? {
            Ok((client, _)) => Ok(Some(client)),
            Err(error) if error.id == Problem::POD_UNREACHABLE.id => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Waits for a pod's first answer. One that is suspended takes connections, and says nothing.
    async fn patiently<T>(&self, answer: impl Future<Output = T>) -> Result<T, ApiError> {
        let mut answer = std::pin::pin!(answer);
        if let Ok(answer) = timeout(SILENT_UNTIL_TOLD, &mut answer).await {
            return Ok(answer);
        }
        self.say("Waiting for the pod to respond…");
        timeout(SILENT_MAX, answer).await.map_err(|_| {
            let message = "the pod is running but not responding";
            let hint = "if it was suspended with Ctrl-Z, resume it with fg";
            ApiError::new(Problem::POD_UNREACHABLE, message).hint(hint)
        })
    }

    /// Asks `M` and prints the answer: as its envelope, or as `render` shows it.
    pub(crate) async fn answer<M: Method>(
        &self,
        request: &M::Request,
        render: impl FnOnce(&M::Answer, &Look) -> String,
    ) -> Result<M::Answer, ApiError>
    where
        M::Answer: Clone,
    {
        let (answer, warnings) = self.client().await?.call::<M>(request).await?;
        self.show::<M>(&answer, &warnings, render);
        Ok(answer)
    }

    /// Prints an answer that is here already.
    pub(crate) fn show<M: Method>(
        &self,
        answer: &M::Answer,
        warnings: &[String],
        render: impl FnOnce(&M::Answer, &Look) -> String,
    ) where
        M::Answer: Clone,
    {
        if self.json {
            let envelope = Envelope::answer::<M>(answer.clone(), warnings.to_vec());
            self.print_json(&envelope);
            return;
        }
        for warning in warnings {
            self.warn(warning);
        }
        self.print(&render(answer, &self.data));
    }

    /// Prints the result of a command that is not a method of the pod.
    pub(crate) fn show_local(
        &self,
        name: &str,
        data: &impl serde::Serialize,
        warnings: &[String],
        text: &str,
    ) {
        if self.json {
            let (schema, warnings) = (rhizome_api::schema_name(name), warnings.to_vec());
            self.print_json(&Envelope {
                schema,
                ok: true,
                data: Some(data),
                error: None,
                warnings,
            });
            return;
        }
        warnings.iter().for_each(|warning| self.warn(warning));
        self.print(text);
    }

    /// Takes the next of a stream and, where programs read along, prints it as a line.
    pub(crate) async fn next<M: Method>(&self, events: &mut Events<M>) -> Result<Next<M>, ApiError>
    where
        M::Answer: Clone,
        M::Event: Clone,
    {
        end_if_unread();
        let next = events.next().await?;
        if self.json {
            let line: StreamLine<M> = match &next {
                Next::Event(event) => StreamLine::Event(event.clone()),
                Next::Done(answer) => StreamLine::Done(answer.clone()),
            };
            let text =
                line.to_text().map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?;
            self.print_lines(&(text + "\n"));
        }
        Ok(next)
    }

    /// Data, for standard output. When nobody reads on, nothing more is printed or waited for; but
    /// a last answer still has its exit code.
    pub(crate) fn print(&self, text: &str) {
        #[cfg(test)]
        if let Sink::Kept(kept) = &self.sink {
            kept.lock().unwrap().push_str(text);
            return;
        }
        let mut out = std::io::stdout().lock();
        if let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
            if error.kind() == ErrorKind::BrokenPipe {
                end_if_unread();
                IS_UNREAD.store(true, Ordering::Relaxed);
                return;
            }
            let error =
                ApiError::new(Problem::DISK, "cannot write to standard output").caused_by(&error);
            let _ = crate::failure::report(&error, &Look::bare(), None);
            std::process::exit(i32::from(error.exit));
        }
    }

    /// Data as one line of JSON.
    pub(crate) fn print_json(&self, value: &impl serde::Serialize) {
        let text = serde_json::to_string(value).expect("answers always become JSON");
        self.print_lines(&(text + "\n"));
    }

    /// Lines of JSON. Programs get them as they are; in a terminal none may steer it.
    pub(crate) fn print_lines(&self, lines: &str) {
        match self.terminal {
            true => self.print(&clean_json(lines)),
            false => self.print(lines),
        }
    }

    /// A message for the person.
    pub(crate) fn say(&self, message: &str) {
        if !self.quiet {
            self.must_say(message);
        }
    }

    /// A message that matters even to who wants silence.
    pub(crate) fn warn(&self, message: &str) {
        let mark = self.errors.paint(Tone::Attention, "warning:");
        self.message(&format!("{mark} {message}\n"));
    }

    fn message(&self, text: &str) {
        match &self.sink {
            Sink::Standard => write_error(&self.errors, text),
            #[cfg(test)]
            Sink::Kept(kept) => kept.lock().unwrap().push_str(&format!("2> {text}")),
        }
    }

    /// A message without which the person cannot go on, even one who wants silence.
    pub(crate) fn must_say(&self, message: &str) {
        if !self.json {
            self.message(&format!("{message}\n"));
        }
    }

    /// Takes what was printed out of sight, on a terminal that can.
    pub(crate) fn clear_screen(&self) {
        if self.animate {
            // ECMA-48: erase in page, then the cursor to its start.
            drop(std::io::stderr().write_all(b"\x1b[2J\x1b[H"));
        }
    }

    /// The start of a question, without a line break.
    pub(crate) fn ask(&self, question: &str) {
        self.message(&format!("{question} "));
    }

    /// Adds this run's `--space` to a suggested command that would otherwise act on private data.
    pub(crate) fn in_space(&self, command: &str) -> String {
        let method = command.splitn(4, ' ').skip(1).take(2).collect::<Vec<_>>().join(".");
        let is_routed = command.starts_with("rhizome ") && rhizome_api::space::is_routed(&method);
        match self.space.as_ref().filter(|_| is_routed && !command.contains("--space")) {
            Some(space) => format!("{command} --space {}", rhizome_api::word(space)),
            None => command.to_owned(),
        }
    }

    /// What the person may want to do next.
    pub(crate) fn next_steps(&self, steps: &[(&str, &str)]) {
        let steps: Vec<_> = steps.iter().map(|(step, why)| (self.in_space(step), why)).collect();
        let width = steps.iter().map(|(command, _)| command.chars().count()).max().unwrap_or(0);
        for (at, (command, why)) in steps.iter().enumerate() {
            let lead = if at == 0 { "Next:" } else { "     " };
            let (command, why) = (clean_line(command), clean_line(why));
            let command = self.errors.paint(Tone::Strong, format!("{command:<width$}"));
            self.say(&format!("{lead} {command}  {why}"));
        }
    }
}

/// Writes to standard error. It may be closed; there is nobody to tell then.
pub(crate) fn write_error(look: &Look, text: &str) {
    let choice = if look.color { ColorChoice::Always } else { ColorChoice::Never };
    drop(AutoStream::new(std::io::stderr(), choice).write_all(text.as_bytes()));
}

fn pod_dir(flag: Option<PathBuf>) -> Result<PathBuf, ApiError> {
    let dir = flag.or_else(usual_folder).ok_or_else(|| {
        ApiError::new(Problem::USAGE, "cannot choose a data folder: no home folder was found")
            .hint("… --dir FOLDER")
    })?;
    std::path::absolute(&dir).map_err(|source| {
        let message = format!("cannot access folder {}", dir.display());
        ApiError::new(Problem::LOCAL_FILE, message).caused_by(&source)
    })
}
