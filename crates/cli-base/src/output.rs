//! The one place that writes to stdout: JSON documents of one line, or text. Everything else goes to stderr.

use std::io::{self, IsTerminal, Write};

use serde::Serialize;

use crate::error::CliError;

/// The output format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Form {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON document on one line; streamed results have one per line.
    Json,
}

/// A terminal colour, by its ANSI code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Colour {
    Red = 31,
    Green = 32,
    Yellow = 33,
}

/// Writes command results.
#[derive(Debug, Clone, Copy)]
pub struct Output {
    form: Form,
    /// Results go to stderr, because the command is a step of another one.
    aside: bool,
}

impl Output {
    pub fn new(form: Form) -> Self {
        Self { form, aside: false }
    }

    /// Text on stderr, for a command that is a step of another one.
    pub fn aside() -> Self {
        Self { form: Form::Text, aside: true }
    }

    pub fn form(self) -> Form {
        self.form
    }

    /// Colour is used only on a terminal, and not if `NO_COLOR` is set (https://no-color.org).
    fn in_colour(self) -> bool {
        io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
    }

    /// Writes a result as JSON or as text.
    pub fn show<T: Serialize>(self, value: &T, text: impl FnOnce(&T) -> String) -> Result<(), CliError> {
        match self.form {
            Form::Json => self.line(&json(value)?),
            Form::Text => self.line(text(value).trim_end_matches('\n')),
        }
    }

    /// Like [`Self::show`], with the first line in colour on a terminal.
    pub fn show_headed<T: Serialize>(
        self,
        value: &T,
        colour: Colour,
        text: impl FnOnce(&T) -> String,
    ) -> Result<(), CliError> {
        if self.form == Form::Json || !self.in_colour() {
            return self.show(value, text);
        }
        self.write(&headed(text(value).trim_end_matches('\n'), colour))
    }

    /// Writes text and a line break to stdout, and flushes so that streamed results appear at once.
    pub fn line(self, text: &str) -> Result<(), CliError> {
        match self.form {
            Form::Json => self.write(text),
            Form::Text => self.write(&printable(text)),
        }
    }

    fn write(self, text: &str) -> Result<(), CliError> {
        if self.aside {
            note(text);
            return Ok(());
        }
        let mut stdout = io::stdout().lock();
        writeln!(stdout, "{text}").and_then(|()| stdout.flush()).map_err(stdout_error)
    }

    /// Writes bytes as they are.
    pub fn bytes(self, bytes: &[u8]) -> Result<(), CliError> {
        let mut stdout = io::stdout().lock();
        stdout.write_all(bytes).and_then(|()| stdout.flush()).map_err(stdout_error)
    }
}

/// Escapes control and bidirectional characters. Audit events hold untrusted input, even from refused requests, which
/// must not erase or forge lines on the reader's terminal (threat T31 in `docs/security/model.md`).
fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    text.chars().for_each(|c| {
        if model::base::printable::is_active(c) { shown.extend(c.escape_unicode()) } else { shown.push(c) }
    });
    shown
}

fn headed(text: &str, colour: Colour) -> String {
    let text = printable(text);
    let (first, rest) = text.split_at(text.find('\n').unwrap_or(text.len()));
    format!("\u{1b}[1;{}m{first}\u{1b}[0m{rest}", colour as u8)
}

fn stdout_error(error: io::Error) -> CliError {
    match error.kind() {
        io::ErrorKind::BrokenPipe => CliError::BrokenPipe,
        _ => CliError::io("stdout", error),
    }
}

/// A value as JSON on one line.
pub fn json<T: Serialize>(value: &T) -> Result<String, CliError> {
    serde_json::to_string(value).map_err(|error| CliError::Failed(format!("cannot encode the response: {error}")))
}

/// Asks for confirmation if run at a terminal. Any answer but yes is an error.
#[doc(hidden)]
pub fn confirm(prompt: &str) -> Result<(), CliError> {
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Ok(());
    }
    let _ = write!(io::stderr(), "{} [y/N] ", printable(prompt));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).map_err(|error| CliError::io("stdin", error))?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(CliError::Failed("cancelled; nothing was changed".into())),
    }
}

/// Writes a line to stderr, ignoring write errors.
pub fn note(text: impl std::fmt::Display) {
    let _ = writeln!(io::stderr().lock(), "{}", printable(&text.to_string()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn t31_control_characters_are_escaped_and_names_in_all_scripts_are_kept() {
        let all: String = (char::MIN..=char::MAX).collect();
        assert!(!printable(&all).contains(|c: char| c.is_control() && c != '\n' && c != '\t'));
        assert_eq!(printable("a\u{1b}[2K\rb\u{9b}A\u{202e}"), r"a\u{1b}[2K\u{d}b\u{9b}A\u{202e}");
        let names = "Пётр\tأيمن\n习近平 می\u{200c}خواهم";
        assert_eq!(printable(names), names);
        assert_eq!(headed("REFER\nAnn\u{1b}[0m", Colour::Red), "\u{1b}[1;31mREFER\u{1b}[0m\nAnn\\u{1b}[0m");
    }
}
