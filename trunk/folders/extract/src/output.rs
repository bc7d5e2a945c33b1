//! The extracted text, with its size limit.

use std::ops::ControlFlow;

const PAGE_BREAK: char = '\u{c}';

pub(crate) struct Output {
    text: String,
    bytes_max: usize,
    has_page: bool,
}

impl Output {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { text: String::new(), bytes_max, has_page: false }
    }

    /// Appends text. Control characters become spaces, so that a document cannot add pages.
    pub(crate) fn push(&mut self, text: &str) {
        for character in text.chars() {
            if self.flow().is_break() {
                return;
            }
            self.text.push(if character.is_control() { ' ' } else { character });
        }
    }

    /// Ends a word with a space or a line feed, unless it has ended.
    pub(crate) fn separate(&mut self, separator: char) {
        if self.text.ends_with(' ') {
            self.text.pop();
        }
        if !self.text.is_empty() && !self.text.ends_with(['\n', PAGE_BREAK]) {
            self.text.push(separator);
        }
    }

    /// Starts a slide or a sheet.
    pub(crate) fn start_page(&mut self) {
        if std::mem::replace(&mut self.has_page, true) {
            self.text.push(PAGE_BREAK);
        }
    }

    /// Breaks once the text exceeds its limit.
    pub(crate) fn flow(&self) -> ControlFlow<()> {
        match self.text.len() > self.bytes_max {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }

    pub(crate) fn finish(self) -> String {
        self.text
    }
}
