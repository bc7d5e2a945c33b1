//! Progress on a terminal, with the time still needed; silent elsewhere.

use crate::context::Context;
use indicatif::{HumanBytes, ProgressBar, ProgressDrawTarget, ProgressStyle};
use rhizome_api::{ApiError, Method};
use rhizome_pod::{Events, Next};
use std::time::Duration;

/// How often a spinner turns. Slow enough for a slow line.
const TICK: Duration = Duration::from_millis(120);

/// A bar, or nothing where nobody would see it move.
#[derive(Debug)]
pub(crate) struct Progress {
    bar: ProgressBar,
}

impl Progress {
    /// A bar for `what`, which is of unknown length at first.
    pub(crate) fn new(context: &Context, what: &'static str) -> Self {
        let bar = ProgressBar::new_spinner();
        if context.may_animate() {
            bar.set_draw_target(ProgressDrawTarget::stderr());
            bar.enable_steady_tick(TICK);
        } else {
            bar.set_draw_target(ProgressDrawTarget::hidden());
        }
        bar.set_style(style("{spinner} {prefix} {pos}  {msg}"));
        bar.set_prefix(what);
        Self { bar }
    }

    /// A spinner for work that reports no count.
    pub(crate) fn spinner(context: &Context, what: &'static str) -> Self {
        let progress = Self::new(context, what);
        progress.bar.set_style(style("{spinner} {prefix}"));
        progress
    }

    /// Passes each event of a stream to `show`, with a bar for `what`. Returns the response.
    pub(crate) async fn follow<M: Method<Answer: Clone, Event: Clone>>(
        context: &Context,
        what: &'static str,
        mut events: Events<M>,
        mut show: impl FnMut(&Self, M::Event),
    ) -> Result<M::Answer, ApiError> {
        let progress = Self::new(context, what);
        loop {
            match context.next(&mut events).await? {
                Next::Event(event) => show(&progress, event),
                Next::Done(answer) => return Ok(answer),
            }
        }
    }

    /// How far it is.
    pub(crate) fn set(&self, done: u64, total: Option<u64>, bytes: u64) {
        if let Some(total) = total
            && self.bar.length() != Some(total)
        {
            self.bar.set_length(total);
            self.bar.set_style(style("{prefix} {wide_bar} {pos}/{len}  {msg}  {eta} left"));
        }
        self.bar.set_position(done);
        let size = (bytes > 0).then(|| HumanBytes(bytes).to_string());
        self.bar.set_message(size.unwrap_or_default());
    }

    /// Goes on with counting something else.
    pub(crate) fn turn_to(&self, what: &'static str) {
        if self.bar.prefix() != what {
            self.bar.set_prefix(what);
            self.bar.reset();
        }
    }

    /// Writes something above the bar.
    pub(crate) fn aside(&self, write: impl FnOnce()) {
        self.bar.suspend(write);
    }

    /// Takes the bar off the screen.
    pub(crate) fn finish(self) {
        self.bar.finish_and_clear();
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("templates are fixed and valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_templates_are_valid() {
        let bar = Progress { bar: ProgressBar::hidden() };
        bar.bar.set_style(style("{spinner} {prefix} {pos}  {msg}"));
        bar.set(3, Some(10), 2_048);
        assert_eq!((bar.bar.position(), bar.bar.length()), (3, Some(10)));
        bar.finish();
    }
}
