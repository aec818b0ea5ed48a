//! `portcullis.toml`: its sections, and the flags that they stand for.

use std::ffi::OsString;
use std::fmt::{self, Write as _};
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{directory_of, read_text, write_atomically};
use serde::{Deserialize, Serialize};

use super::keys::{self, Type};
use super::parse;

pub(crate) const FILE: &str = "portcullis.toml";

const HEADER: &str = "\
# Read by `portcullis serve`. A section's keys are the flags of its program: `portcullis-node`, `portcullis service portal`,
# and so on. Paths are relative to this file. See operate/configuration.md in the manual.
";

/// The sections, in the order of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Kind {
    Node,
    Authority,
    Portal,
    Gateway,
    Refresh,
    Mail,
}

impl Kind {
    pub(crate) const ALL: [Self; 6] =
        [Self::Node, Self::Authority, Self::Portal, Self::Gateway, Self::Refresh, Self::Mail];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Authority => "authority",
            Self::Portal => "portal",
            Self::Gateway => "gateway",
            Self::Refresh => "refresh",
            Self::Mail => "mail",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// The value of a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Value {
    Switch(bool),
    Number(u64),
    Text(String),
    List(Vec<String>),
}

impl From<bool> for Value {
    fn from(on: bool) -> Self {
        Self::Switch(on)
    }
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_string())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<Vec<String>> for Value {
    fn from(texts: Vec<String>) -> Self {
        Self::List(texts)
    }
}

impl Value {
    /// The value as flag arguments: one text per element of a list, otherwise a single text.
    fn texts(&self) -> Vec<String> {
        match self {
            Self::Switch(on) => vec![on.to_string()],
            Self::Number(number) => vec![number.to_string()],
            Self::Text(text) => vec![text.clone()],
            Self::List(texts) => texts.clone(),
        }
    }
}

/// As TOML.
impl fmt::Display for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |text: &String| toml::Value::String(text.clone()).to_string();
        match self {
            Self::Switch(on) => write!(formatter, "{on}"),
            Self::Number(number) => write!(formatter, "{number}"),
            Self::Text(text) => formatter.write_str(&quoted(text)),
            Self::List(texts) => write!(formatter, "[{}]", Vec::from_iter(texts.iter().map(quoted)).join(", ")),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Setting {
    pub(super) key: String,
    pub(super) value: Value,
    pub(super) holds: Type,
    pub(super) line: usize,
}

impl Setting {
    /// The values as they are passed to the section's program, with paths resolved against `dir`.
    fn resolved(&self, dir: &Path) -> Vec<OsString> {
        let is_path = matches!(self.holds, Type::Path | Type::Paths);
        let resolve = |text: String| if is_path { resolve(dir, &text).into_os_string() } else { OsString::from(text) };
        self.value.texts().into_iter().map(resolve).collect()
    }
}

fn resolve(dir: &Path, text: &str) -> PathBuf {
    if text.starts_with("s3://") { PathBuf::from(text) } else { dir.join(text) }
}

/// The settings of one process.
#[derive(Debug, Clone)]
pub(crate) struct Section {
    pub(crate) kind: Kind,
    pub(super) line: usize,
    pub(super) settings: Vec<Setting>,
}

impl Section {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, line: 0, settings: Vec::new() }
    }

    pub(crate) fn with(mut self, key: &str, value: impl Into<Value>) -> Self {
        self.set(key, value);
        self
    }

    /// Adds a key or replaces its value. [`Config::checked`] checks both.
    pub(crate) fn set(&mut self, key: &str, value: impl Into<Value>) {
        let value = value.into();
        match self.settings.iter_mut().find(|setting| setting.key == key) {
            Some(setting) => setting.value = value,
            None => self.settings.push(Setting { key: key.to_string(), value, holds: Type::Text, line: 0 }),
        }
    }

    /// The value of a key, or the first of a list.
    pub(crate) fn text(&self, key: &str) -> Option<String> {
        self.setting(key)?.value.texts().into_iter().next()
    }

    /// All values of a key.
    pub(crate) fn texts(&self, key: &str) -> Vec<String> {
        self.setting(key).map(|setting| setting.value.texts()).unwrap_or_default()
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.settings.iter().map(|setting| setting.key.as_str())
    }

    /// The settings that name no file or folder.
    pub(crate) fn without_paths(&self) -> Vec<(String, Value)> {
        let plain = self.settings.iter().filter(|setting| !matches!(setting.holds, Type::Path | Type::Paths));
        plain.map(|setting| (setting.key.clone(), setting.value.clone())).collect()
    }

    pub(crate) fn remove(&mut self, key: &str) {
        self.settings.retain(|setting| setting.key != key);
    }

    fn setting(&self, key: &str) -> Option<&Setting> {
        self.settings.iter().find(|setting| setting.key == key)
    }

    /// The arguments of the section's program.
    pub(crate) fn arguments(&self, dir: &Path) -> Vec<OsString> {
        let mut arguments = Vec::from_iter(self.kind.words().iter().map(OsString::from));
        for setting in self.settings.iter().filter(|setting| !keys::OWN.contains(&setting.key.as_str())) {
            if let Value::Switch(on) = setting.value {
                arguments.extend(on.then(|| OsString::from(format!("--{}", setting.key))));
                continue;
            }
            for value in setting.resolved(dir) {
                let mut argument = OsString::from(format!("--{}=", setting.key));
                argument.push(value);
                arguments.push(argument);
            }
        }
        arguments
    }

    /// The line and name of a key, or of the section if it lacks the key.
    pub(super) fn place(&self, key: &str) -> String {
        let line = self.setting(key).map_or(self.line, |setting| setting.line);
        format!("{line}: {}.{key}", self.kind.name())
    }

    /// The location of the setting that a program's error message is about: the first that it names by flag or by path.
    pub(super) fn locate_error(&self, dir: &Path, complaint: &str) -> String {
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '-';
        let flag = complaint.split(|c: char| !is_word(c)).find_map(|word| word.strip_prefix("--"));
        let names_path = |setting: &&Setting| {
            matches!(setting.holds, Type::Path | Type::Paths)
                && setting.resolved(dir).iter().any(|path| complaint.contains(&*path.to_string_lossy()))
        };
        let by_path = || self.settings.iter().filter(names_path).max_by_key(|it| it.value.to_string().len());
        match flag.or_else(|| by_path().map(|setting| setting.key.as_str())) {
            Some(key) => self.place(key),
            None => format!("{}: [{}]", self.line, self.kind.name()),
        }
    }
}

/// The content of the file.
#[derive(Debug, Clone)]
pub(crate) struct Config {
    /// The folder of the file.
    pub(crate) dir: PathBuf,
    /// The context of commands that run in the folder.
    pub(crate) context: Option<PathBuf>,
    pub(crate) sections: Vec<Section>,
}

impl Config {
    /// Reads and checks a file. An error starts with `FILE:LINE: SECTION.KEY`.
    pub(crate) fn read(file: &Path) -> Result<Self, CliError> {
        let text = read_text(file).map_err(|error| CliError::Usage(format!("{}: {error}", file.display())))?;
        parse::config(&absolute(directory_of(file))?, &text)
            .map_err(|fault| CliError::Usage(format!("{}:{fault}", file.display())))
    }

    /// The configuration as `serve` would read it from its file.
    pub(crate) fn checked(&self) -> Result<Self, CliError> {
        parse::config(&absolute(&self.dir)?, &self.to_text()).map_err(|fault| CliError::Usage(without_line(&fault)))
    }

    /// Writes the file, unless there is one.
    pub(crate) fn create(&self) -> Result<(), CliError> {
        let file = self.dir.join(FILE);
        if file.symlink_metadata().is_ok() {
            return Err(CliError::Failed(format!("{} exists, and is never overwritten", file.display())));
        }
        self.checked()?;
        write_atomically(&file, self.to_text().as_bytes())
    }

    pub(crate) fn section(&self, kind: Kind) -> Option<&Section> {
        self.sections.iter().find(|section| section.kind == kind)
    }

    /// The path that a key names.
    pub(crate) fn path(&self, kind: Kind, key: &str) -> Option<PathBuf> {
        Some(resolve(&self.dir, &self.section(kind)?.text(key)?))
    }

    pub(super) fn to_text(&self) -> String {
        let mut text = HEADER.to_string();
        if let Some(context) = &self.context {
            let _ = writeln!(text, "\ncontext = {}", Value::from(context.display().to_string()));
        }
        for section in &self.sections {
            let _ = writeln!(text, "\n[{}]", section.kind.name());
            for Setting { key, value, .. } in &section.settings {
                let _ = writeln!(text, "{key} = {value}");
            }
        }
        text
    }
}

/// Strips the line number from an error, for a file that has not been written yet.
pub(super) fn without_line(fault: &str) -> String {
    fault.split_once(": ").map_or(fault, |(_, rest)| rest).to_string()
}

pub(crate) fn absolute(path: &Path) -> Result<PathBuf, CliError> {
    std::path::absolute(path).map_err(|error| CliError::path(path, error))
}
