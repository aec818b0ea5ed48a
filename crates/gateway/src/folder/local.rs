//! A drop folder on this machine. No operation follows a symbolic link, so a partner cannot lead the gateway out of it.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use futures_util::future::BoxFuture;
use rustix::fs::{AtFlags, FileType, Mode, OFlags};
use rustix::io::Errno;

use super::store::{Entry, Filter, Oldest, Store};

/// A folder below the gateway's root.
pub struct Local {
    pub root: PathBuf,
    pub path: PathBuf,
}

impl Local {
    /// Works on some of its directories, away from the threads that renew leases.
    fn with<const N: usize, T: Send + 'static>(
        &self,
        names: [&str; N],
        work: impl FnOnce(&[Dir]) -> io::Result<T> + Send + 'static,
    ) -> BoxFuture<'static, io::Result<T>> {
        let (root, paths) = (self.root.clone(), names.map(|name| self.path.join(name)));
        let open = move |path: &PathBuf| {
            Dir::below(&root, path).map_err(|error| io::Error::other(format!("{}: {error}", path.display())))
        };
        let task = move || work(&paths.iter().map(open).collect::<io::Result<Vec<Dir>>>()?);
        Box::pin(async move { tokio::task::spawn_blocking(task).await.map_err(io::Error::other)? })
    }
}

impl Store for Local {
    fn list<'a>(&'a self, dir: &'a str, wanted: Filter) -> BoxFuture<'a, io::Result<BTreeSet<Entry>>> {
        self.with([dir], move |dirs| dirs[0].list(Oldest::new(wanted)))
    }

    fn read<'a>(&'a self, dir: &'a str, name: &'a OsStr, bytes: u64) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        let name = name.to_owned();
        self.with([dir], move |dirs| dirs[0].read(&name, bytes))
    }

    fn create<'a>(&'a self, dir: &'a str, name: &'a OsStr, content: &'a [u8]) -> BoxFuture<'a, io::Result<()>> {
        let (name, content) = (name.to_owned(), content.to_vec());
        self.with([dir], move |dirs| dirs[0].create(&name, &content))
    }

    fn rename<'a>(&'a self, from: (&'a str, &'a OsStr), to: (&'a str, &'a OsStr)) -> BoxFuture<'a, io::Result<()>> {
        let (name, new_name) = (from.1.to_owned(), to.1.to_owned());
        self.with([from.0, to.0], move |dirs| dirs[0].rename(&name, &dirs[1], &new_name))
    }

    fn remove<'a>(&'a self, dir: &'a str, name: &'a OsStr) -> BoxFuture<'a, io::Result<()>> {
        let name = name.to_owned();
        self.with([dir], move |dirs| dirs[0].remove(&name))
    }
}

struct Dir(File);

impl Dir {
    /// Opens a directory below the root, and creates it if necessary.
    fn below(root: &Path, path: &Path) -> io::Result<Self> {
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

    fn list(&self, mut oldest: Oldest) -> io::Result<BTreeSet<Entry>> {
        for found in rustix::fs::Dir::read_from(&self.0)? {
            let name = OsStr::from_bytes(found?.file_name().to_bytes()).to_os_string();
            let stat = match rustix::fs::statat(&self.0, &name, AtFlags::SYMLINK_NOFOLLOW) {
                Err(Errno::NOENT) => continue,
                stat => stat?,
            };
            let kind = FileType::from_raw_mode(stat.st_mode);
            if kind != FileType::Directory {
                let (modified, bytes) = ((stat.st_mtime, stat.st_mtime_nsec.into()), stat.st_size.unsigned_abs());
                oldest.offer(Entry { modified, name, bytes, is_file: kind == FileType::RegularFile });
            }
        }
        Ok(oldest.entries)
    }

    fn read(&self, name: &OsStr, bytes: u64) -> io::Result<Vec<u8>> {
        let mut content = Vec::new();
        self.open(name, OFlags::RDONLY)?.take(bytes).read_to_end(&mut content)?;
        Ok(content)
    }

    fn create(&self, name: &OsStr, content: &[u8]) -> io::Result<()> {
        let mut file = self.open(name, OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL)?;
        file.write_all(content).and_then(|()| file.sync_all()).inspect_err(|_| drop(self.remove(name)))
    }

    fn rename(&self, name: &OsStr, to: &Self, new_name: &OsStr) -> io::Result<()> {
        rustix::fs::renameat(&self.0, name, &to.0, new_name)?;
        to.0.sync_all()
    }

    fn remove(&self, name: &OsStr) -> io::Result<()> {
        Ok(rustix::fs::unlinkat(&self.0, name, AtFlags::empty())?)
    }
}
