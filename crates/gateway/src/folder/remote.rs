//! A drop folder on the partner's SFTP server. An operation that fails may leave a handle open, so the caller then
//! drops the connection.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::time::Duration;

use futures_util::future::BoxFuture;
use russh_sftp::client::error::Error;
use russh_sftp::protocol::{File, FileAttributes, OpenFlags, StatusCode};

use super::store::{Entry, Filter, Oldest, Store};
use crate::secrets::SshSecrets;
use crate::sftp::{Address, Connection, SftpError};

const DIRS: [&str; 6] = ["in", "work", "done", "rejected", "tmp", "out"];
/// The most that every server reads or writes in one request.
const CHUNK_BYTES: usize = 32_768;
/// For a whole file or listing. Each of its requests has a shorter limit.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(300);

pub struct Remote {
    connection: Connection,
    path: String,
}

impl Remote {
    /// Connects, and creates the directories that are missing below the address's path.
    pub async fn open(address: &str, secrets: &SshSecrets) -> Result<Self, SftpError> {
        let address = Address::parse(address)?;
        let connection = Connection::open(&address, secrets).await?;
        let sftp = &connection.sftp;
        for dir in DIRS {
            let path = format!("{}/{dir}", address.path);
            // The interface's other job may create it at the same moment.
            if sftp.lstat(path.clone()).await.is_err()
                && let Err(cause) = sftp.mkdir(path.clone(), FileAttributes::empty()).await
                && sftp.lstat(path.clone()).await.is_err()
            {
                return Err(SftpError::Directory { path, cause });
            }
        }
        Ok(Self { connection, path: address.path })
    }

    fn file(&self, dir: &str, name: &OsStr) -> String {
        format!("{}/{dir}/{}", self.path, name.display())
    }
}

impl Store for Remote {
    fn is_open(&self) -> bool {
        self.connection.is_open()
    }

    fn list<'a>(&'a self, dir: &'a str, wanted: Filter) -> BoxFuture<'a, io::Result<BTreeSet<Entry>>> {
        let (sftp, path) = (&self.connection.sftp, format!("{}/{dir}", self.path));
        in_time(dir, async move {
            let (handle, mut oldest) = (sftp.opendir(path).await?.handle, Oldest::new(wanted));
            while let Some(page) = before_end(sftp.readdir(handle.clone()).await)? {
                page.files.into_iter().filter_map(entry).for_each(|entry| oldest.offer(entry));
            }
            sftp.close(handle).await?;
            Ok(oldest.entries)
        })
    }

    fn read<'a>(&'a self, dir: &'a str, name: &'a OsStr, bytes: u64) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        let (sftp, path) = (&self.connection.sftp, self.file(dir, name));
        in_time(dir, async move {
            let handle = sftp.open(path, OpenFlags::READ, FileAttributes::empty()).await?.handle;
            let (mut content, bytes) = (Vec::new(), bytes as usize);
            while content.len() < bytes {
                let wanted = CHUNK_BYTES.min(bytes - content.len());
                let read = sftp.read(handle.clone(), content.len() as u64, wanted as u32).await;
                let Some(chunk) = before_end(read)? else { break };
                content.extend(chunk.data.into_iter().take(wanted));
            }
            sftp.close(handle).await?;
            Ok(content)
        })
    }

    fn create<'a>(&'a self, dir: &'a str, name: &'a OsStr, content: &'a [u8]) -> BoxFuture<'a, io::Result<()>> {
        let (Connection { sftp, can_sync, .. }, path) = (&self.connection, self.file(dir, name));
        in_time(dir, async move {
            let flags = OpenFlags::WRITE | OpenFlags::CREATE | OpenFlags::EXCLUDE;
            let handle = sftp.open(path.clone(), flags, FileAttributes::empty()).await?.handle;
            let writing = async {
                for (number, chunk) in content.chunks(CHUNK_BYTES).enumerate() {
                    sftp.write(handle.clone(), (number * CHUNK_BYTES) as u64, chunk.to_vec()).await?;
                }
                if *can_sync {
                    sftp.fsync(handle.clone()).await?;
                }
                sftp.close(handle.clone()).await
            };
            let written = writing.await.map(drop);
            // Otherwise each retry would leave a part on a server that is full.
            if matches!(written, Err(Error::Status(_))) {
                sftp.remove(path).await.ok();
            }
            written
        })
    }

    fn rename<'a>(&'a self, from: (&'a str, &'a OsStr), to: (&'a str, &'a OsStr)) -> BoxFuture<'a, io::Result<()>> {
        let (path, new_path) = (self.file(from.0, from.1), self.file(to.0, to.1));
        in_time(from.0, async move { self.connection.sftp.rename(path, new_path).await.map(drop) })
    }

    fn remove<'a>(&'a self, dir: &'a str, name: &'a OsStr) -> BoxFuture<'a, io::Result<()>> {
        in_time(dir, async move { self.connection.sftp.remove(self.file(dir, name)).await.map(drop) })
    }
}

/// None for a directory, or a name that would lead out of the listed one. A file without a size cannot be read safely.
fn entry(File { filename, attrs, .. }: File) -> Option<Entry> {
    let kind = attrs.file_type();
    (!kind.is_dir() && !filename.contains('/')).then(|| Entry {
        modified: (attrs.mtime.unwrap_or_default().into(), 0),
        name: filename.into(),
        bytes: attrs.size.unwrap_or_default(),
        is_file: kind.is_file() && attrs.size.is_some(),
    })
}

/// None at the end of a file or listing.
fn before_end<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(Error::Status(status)) if status.status_code == StatusCode::Eof => Ok(None),
        answer => answer.map(Some),
    }
}

/// The error leaves out the server's own text, which may quote a file's name.
fn in_time<'a, T: 'a>(
    dir: &'a str,
    operation: impl Future<Output = Result<T, Error>> + Send + 'a,
) -> BoxFuture<'a, io::Result<T>> {
    Box::pin(async move {
        tokio::time::timeout(OPERATION_TIMEOUT, operation).await.unwrap_or(Err(Error::Timeout)).map_err(|error| {
            let Error::Status(status) = error else { return io::Error::other(format!("SFTP: {dir}: {error}")) };
            let kind = match status.status_code {
                StatusCode::NoSuchFile => ErrorKind::NotFound,
                StatusCode::PermissionDenied => ErrorKind::PermissionDenied,
                _ => ErrorKind::Other,
            };
            io::Error::new(kind, format!("SFTP: {dir}: {}", status.status_code))
        })
    })
}
