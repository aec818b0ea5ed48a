//! An open directory. No operation follows a symbolic link, so a partner cannot lead the gateway out of its folder.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path};

use rustix::fs::{AtFlags, FileType, Mode, OFlags};
use rustix::io::Errno;

pub struct Dir(File);

/// A directory entry at one moment. Entries sort from the oldest to the newest.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    modified: (i64, i128),
    pub name: OsString,
    pub bytes: u64,
    pub is_file: bool,
}

impl Dir {
    /// Opens a directory below the root, and creates it if necessary.
    pub fn below(root: &Path, path: &Path) -> io::Result<Self> {
        let mut dir = Self(File::open(root)?);
        for component in path.components() {
            let Component::Normal(name) = component else {
                return Err(io::Error::other("the address must be a relative path without `..`"));
            };
            match rustix::fs::mkdirat(&dir.0, name, Mode::RWXU | Mode::RWXG) {
                Ok(()) => dir.0.sync_all()?,
                Err(Errno::EXIST) => {}
                Err(error) => return Err(error.into()),
            }
            dir = Self(dir.open(name, OFlags::DIRECTORY)?);
        }
        Ok(dir)
    }

    fn open(&self, name: &OsStr, flags: OFlags) -> io::Result<File> {
        // NONBLOCK: opening a named pipe must not hang.
        let flags = flags | OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::NONBLOCK;
        Ok(rustix::fs::openat(&self.0, name, flags, Mode::RUSR | Mode::WUSR | Mode::RGRP)?.into())
    }

    /// Visits every entry except directories.
    pub fn visit(&self, mut visitor: impl FnMut(Entry) -> io::Result<()>) -> io::Result<()> {
        for found in rustix::fs::Dir::read_from(&self.0)? {
            let name = OsStr::from_bytes(found?.file_name().to_bytes()).to_os_string();
            let stat = match rustix::fs::statat(&self.0, &name, AtFlags::SYMLINK_NOFOLLOW) {
                Err(Errno::NOENT) => continue,
                stat => stat?,
            };
            let kind = FileType::from_raw_mode(stat.st_mode);
            if kind != FileType::Directory {
                let (modified, bytes) = ((stat.st_mtime, stat.st_mtime_nsec.into()), stat.st_size.unsigned_abs());
                visitor(Entry { modified, name, bytes, is_file: kind == FileType::RegularFile })?;
            }
        }
        Ok(())
    }

    /// The first `bytes` of a file.
    pub fn read(&self, name: &OsStr, bytes: u64) -> io::Result<Vec<u8>> {
        let mut content = Vec::new();
        self.open(name, OFlags::RDONLY)?.take(bytes).read_to_end(&mut content)?;
        Ok(content)
    }

    /// Writes a new file and syncs it.
    pub fn create(&self, name: &OsStr, content: &[u8]) -> io::Result<()> {
        let mut file = self.open(name, OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL)?;
        file.write_all(content).and_then(|()| file.sync_all()).inspect_err(|_| drop(self.remove(name)))
    }

    /// Moves a file durably.
    pub fn rename(&self, name: &OsStr, to: &Self, new_name: &OsStr) -> io::Result<()> {
        rustix::fs::renameat(&self.0, name, &to.0, new_name)?;
        to.0.sync_all()
    }

    pub fn remove(&self, name: &OsStr) -> io::Result<()> {
        Ok(rustix::fs::unlinkat(&self.0, name, AtFlags::empty())?)
    }
}
