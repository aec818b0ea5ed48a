//! The formats, transports and query protocols that the released enums lack (decision 159).
//!
//! A declaration stores the released value that follows the same rules, and a marker such as `format=enoad` among its
//! `fields`. A marker is not a path, so earlier releases refuse it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{Declaration, Format, QueryProtocol, Transport};
use crate::base::error::Invalid;

/// A field of a declaration that can have a dialect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    Format,
    Transport,
    Protocol,
}

/// A value of a setting that is stored as a marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    Enoad,
    Eapis,
    NistItl,
    Sftp,
    Amqp1,
    NletsXml,
}

impl Setting {
    /// Its name in the API.
    pub fn field(self) -> &'static str {
        match self {
            Self::Format => "format",
            Self::Transport => "transport",
            Self::Protocol => "query.protocol",
        }
    }

    /// All values that the API takes.
    pub fn codes(self) -> Vec<&'static str> {
        let mut codes: Vec<_> = match self {
            Self::Format => Format::ALL.iter().map(|it| it.code()).collect(),
            Self::Transport => Transport::ALL.iter().map(|it| it.code()).collect(),
            Self::Protocol => QueryProtocol::ALL.iter().map(|it| it.code()).collect(),
        };
        codes.extend(self.dialects().map(Dialect::code));
        codes
    }

    /// The dialect of a code; case and `_` or `-` do not matter.
    pub fn dialect(self, code: &str) -> Option<Dialect> {
        let code = code.trim().to_ascii_lowercase().replace('_', "-");
        self.dialects().find(|it| it.code() == code)
    }

    fn dialects(self) -> impl Iterator<Item = Dialect> {
        Dialect::ALL.into_iter().filter(move |it| it.setting() == self)
    }
}

impl Dialect {
    pub const ALL: [Self; 6] = [Self::Enoad, Self::Eapis, Self::NistItl, Self::Sftp, Self::Amqp1, Self::NletsXml];

    fn row(self) -> (Setting, &'static str, &'static str) {
        match self {
            Self::Enoad => (Setting::Format, "enoad", Format::Edifact.code()),
            Self::Eapis => (Setting::Format, "eapis", Format::Edifact.code()),
            Self::NistItl => (Setting::Format, "nist-itl", Format::Json.code()),
            Self::Sftp => (Setting::Transport, "sftp", Transport::Folder.code()),
            Self::Amqp1 => (Setting::Transport, "amqp-1.0", Transport::Amqp.code()),
            Self::NletsXml => (Setting::Protocol, "nlets-xml", QueryProtocol::Adapter.code()),
        }
    }

    pub fn setting(self) -> Setting {
        self.row().0
    }

    /// Its code in the API.
    pub fn code(self) -> &'static str {
        self.row().1
    }

    /// The code of the released value that is stored in its place.
    pub fn base(self) -> &'static str {
        self.row().2
    }

    /// The entry of `fields` that stands for it.
    pub fn marker(self) -> String {
        format!("{}={}", self.setting().field(), self.code())
    }

    /// The dialect that an entry of `fields` stands for.
    pub fn of_marker(entry: &str) -> Option<Self> {
        let (field, code) = entry.split_once('=')?;
        Self::ALL.into_iter().find(|it| it.setting().field() == field && it.code() == code)
    }
}

impl Declaration {
    #[doc(hidden)]
    pub fn dialects(&self) -> impl Iterator<Item = Dialect> {
        self.fields.iter().filter_map(|it| Dialect::of_marker(it))
    }

    #[doc(hidden)]
    pub fn dialect(&self, setting: Setting) -> Option<Dialect> {
        self.dialects().find(|it| it.setting() == setting)
    }

    /// The value of a setting, as the API names it. The protocol is empty if there is no query service.
    #[doc(hidden)]
    pub fn code(&self, setting: Setting) -> &'static str {
        self.dialect(setting).map_or(self.stored_code(setting), Dialect::code)
    }

    /// `fields` without the markers of dialects.
    #[doc(hidden)]
    pub fn paths(&self) -> Cow<'_, BTreeSet<String>> {
        match self.dialects().next() {
            None => Cow::Borrowed(&self.fields),
            Some(_) => Cow::Owned(self.fields.iter().filter(|it| Dialect::of_marker(it).is_none()).cloned().collect()),
        }
    }

    fn stored_code(&self, setting: Setting) -> &'static str {
        match setting {
            Setting::Format => self.format.code(),
            Setting::Transport => self.transport.code(),
            Setting::Protocol => self.query.map_or("", |it| it.protocol.code()),
        }
    }

    /// Checks that each marker is the only one of its setting, and is stored with its released value.
    pub(super) fn check_markers(&self) -> Result<(), Invalid> {
        let fits =
            |it: &Dialect| self.dialect(it.setting()) == Some(*it) && self.stored_code(it.setting()) == it.base();
        match self.dialects().find(|it| !fits(it)) {
            Some(it) => Err(Invalid::new(it.setting().field(), format!("cannot also be {}", it.code()))),
            None => Ok(()),
        }
    }
}
