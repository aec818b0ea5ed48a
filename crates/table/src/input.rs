//! Bytes that can be read more than once: a file, memory, or a private copy of a stream.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use tempfile::{SpooledData, SpooledTempFile};

use crate::limits::{FILE_BYTES_MAX, PIPE_BYTES_MAX, ROW_BYTES_MAX};
use crate::{Encoding, Error};

/// A copied stream larger than this moves from memory to an unnamed temporary file.
const MEMORY_BYTES_MAX: usize = 4 << 20;
const ZIP: &[u8] = b"PK\x03\x04";
/// The container of xls and of password-protected workbooks.
const COMPOUND_FILE: &[u8] = b"\xd0\xcf\x11\xe0";

/// The content of a table. A clone shares the bytes and has its own position.
#[derive(Clone)]
pub struct Input {
    store: Arc<Store>,
    length: u64,
    position: u64,
}

enum Store {
    Memory(Vec<u8>),
    File(File, Stamp),
}

/// Size and modification time.
type Stamp = (u64, SystemTime);

fn stamp(file: &File) -> io::Result<Stamp> {
    let metadata = file.metadata()?;
    Ok((metadata.len(), metadata.modified()?))
}

impl Input {
    /// Opens a file, or copies a pipe or device.
    pub fn open(path: &Path) -> Result<Self, Error> {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        if metadata.is_file() { Self::from_file(file, metadata.len()) } else { Self::from_reader(file) }
    }

    /// The first `length` bytes of a regular file. Reading fails once the file changes.
    pub fn from_file(file: File, length: u64) -> Result<Self, Error> {
        if length > FILE_BYTES_MAX {
            return Err(Error::TooLarge { what: "the file", limit: format!("{} GiB", FILE_BYTES_MAX >> 30) });
        }
        let stamp = stamp(&file)?;
        Ok(Self { store: Arc::new(Store::File(file, stamp)), length, position: 0 })
    }

    /// Copies a stream. One that does not begin like a table is refused without waiting for its end.
    pub fn from_reader(mut reader: impl Read) -> Result<Self, Error> {
        let mut head = Vec::new();
        if reader.by_ref().take(ROW_BYTES_MAX as u64).read_to_end(&mut head)? < ROW_BYTES_MAX {
            return Ok(head.into());
        }
        if !head.starts_with(ZIP) && !head.starts_with(COMPOUND_FILE) {
            if !head.contains(&b'\n') && !head.contains(&b'\r') {
                return Err(Error::HeaderTooLong { row: 1 });
            }
            if is_binary(&head) {
                return Err(Error::NotATable("binary data"));
            }
        }
        let mut copy = Self::spool();
        if io::copy(&mut head.chain(reader).take(PIPE_BYTES_MAX + 1), &mut copy)? > PIPE_BYTES_MAX {
            return Err(Error::TooLarge { what: "the pipe", limit: format!("{} GiB", PIPE_BYTES_MAX >> 30) });
        }
        Self::from_spool(copy)
    }

    pub(crate) fn spool() -> SpooledTempFile {
        SpooledTempFile::new(MEMORY_BYTES_MAX)
    }

    pub(crate) fn from_spool(mut spool: SpooledTempFile) -> Result<Self, Error> {
        spool.flush()?;
        let length = spool.stream_position()?;
        match spool.into_inner() {
            SpooledData::InMemory(bytes) => Ok(bytes.into_inner().into()),
            SpooledData::OnDisk(file) => Self::from_file(file, length),
        }
    }

    /// The same bytes from their start.
    pub fn rewound(&self) -> Self {
        Self { position: 0, ..self.clone() }
    }

    fn head(&self) -> io::Result<Vec<u8>> {
        let mut head = Vec::new();
        self.rewound().take(1024).read_to_end(&mut head).map(|_| head)
    }

    pub(crate) fn is_zip(&self) -> io::Result<bool> {
        Ok(self.head()?.starts_with(ZIP))
    }

    pub(crate) fn is_compound_file(&self) -> io::Result<bool> {
        Ok(self.head()?.starts_with(COMPOUND_FILE))
    }

    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// What the content is, if its first bytes show that it is not a table.
    pub(crate) fn other_format(&self) -> io::Result<Option<&'static str>> {
        let head = self.head()?;
        Ok(match head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&head).trim_ascii_start() {
            [0x1f, 0x8b, ..] => Some("compressed with gzip"),
            [b'%', b'P', b'D', b'F', ..] => Some("a PDF document"),
            [b'<', ..] => Some("XML or HTML"),
            [b'{' | b'[', ..] => Some("JSON"),
            _ if is_binary(&head) => Some("binary data"),
            _ => None,
        })
    }
}

fn is_binary(head: &[u8]) -> bool {
    let controls = head.iter().filter(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()).count();
    Encoding::utf_16(head).is_none() && controls > 1 + head.len() / 16
}

impl From<Vec<u8>> for Input {
    fn from(bytes: Vec<u8>) -> Self {
        Self { length: bytes.len() as u64, store: Arc::new(Store::Memory(bytes)), position: 0 }
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = self.position.min(self.length);
        let wanted = (self.length - start).min(buffer.len() as u64) as usize;
        let read = match &*self.store {
            Store::Memory(bytes) => (&bytes[start as usize..]).read(buffer)?,
            Store::File(file, stamp_at_open) => {
                let read = file.read_at(&mut buffer[..wanted], start)?;
                if stamp(file)? != *stamp_at_open || (read == 0 && wanted > 0) {
                    return Err(io::Error::other("changed while it was read; try again when it is complete"));
                }
                read
            }
        };
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for Input {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
