//! The format and the transport of an interface. The released `Format` and `Transport` cannot grow, so these types
//! have the full lists.

use proto::v1::{Interface, InterfaceItem};

use crate::format::{Decoded, Format, FormatError, nist_itl};

/// How the messages of an interface are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wire {
    Items(Format),
    Enoad,
    Eapis,
    NistItl,
}

/// How the messages of an interface travel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Carriage {
    Https,
    Folder,
    /// AMQP 0-9-1.
    Amqp,
    Sftp,
    /// AMQP 1.0.
    Amqp1,
}

impl Wire {
    /// The format that a declaration names.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "enoad" => Some(Self::Enoad),
            "eapis" => Some(Self::Eapis),
            "nist-itl" => Some(Self::NistItl),
            _ => Format::named(name).map(Self::Items),
        }
    }

    /// Whether an inbound message holds manifests, and not items.
    pub fn has_manifests(self) -> bool {
        matches!(self, Self::Items(Format::Edifact) | Self::Enoad | Self::Eapis)
    }

    pub fn content_type(self) -> &'static str {
        match self {
            Self::Items(format) => format.content_type(),
            Self::Enoad | Self::Eapis => "application/xml",
            Self::NistItl => "application/octet-stream",
        }
    }

    pub fn extension(self) -> &'static str {
        match self {
            Self::Items(format) => format.extension(),
            Self::Enoad | Self::Eapis => "xml",
            Self::NistItl => "an2",
        }
    }

    /// The size limit of an inbound message.
    pub fn bytes_max(self) -> usize {
        match self {
            Self::Enoad | Self::Eapis => arrivals::BYTES_MAX,
            Self::Items(_) | Self::NistItl => crate::format::BYTES_MAX,
        }
    }

    /// The most items to put in one message.
    pub fn items_max(self) -> usize {
        match self {
            Self::Items(format) => format.items_max(),
            Self::Enoad | Self::Eapis | Self::NistItl => 1,
        }
    }

    /// Writes a message. The same items always give the same bytes.
    pub fn encode(self, interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, FormatError> {
        match self {
            Self::Items(format) => format.encode(interface, items),
            Self::Enoad | Self::Eapis => Err(manifests_only()),
            Self::NistItl => nist_itl::encode(interface, items),
        }
    }

    /// Reads a message for an interface with these inbound types. Types and the content of `data` are checked by the node.
    pub fn decode(self, inbound: &[String], message: &[u8]) -> Result<Decoded, FormatError> {
        match self {
            Self::Items(format) => format.decode(message),
            Self::Enoad | Self::Eapis => Err(manifests_only()),
            Self::NistItl => nist_itl::decode(inbound, message),
        }
    }
}

fn manifests_only() -> FormatError {
    FormatError::Unreadable("this format holds manifests, not items".into())
}

impl Carriage {
    /// The transport that a declaration names.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "https" => Some(Self::Https),
            "folder" => Some(Self::Folder),
            "amqp" => Some(Self::Amqp),
            "sftp" => Some(Self::Sftp),
            "amqp-1.0" => Some(Self::Amqp1),
            _ => None,
        }
    }
}
