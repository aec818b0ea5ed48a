//! Object storage for backups and archives: named files, each written whole.

#[cfg(feature = "rocksdb")]
mod directory;
#[cfg(feature = "rocksdb")]
mod s3;

use std::io;
#[cfg(feature = "rocksdb")]
use std::{path::Path, sync::Arc};

#[cfg(feature = "rocksdb")]
pub use directory::Directory;

/// A folder, or a prefix in a bucket. Names have at most one `/`. Calls may block.
pub trait Vault: Send + Sync + 'static {
    /// A file, if it is there.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>>;
    /// Writes a file whole or not at all, durably.
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()>;
    /// Lists a folder's contents in order, or the folders if the name is empty.
    fn list(&self, folder: &str) -> io::Result<Vec<String>>;
    /// Removes a file, or a folder and its contents, if it exists.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// The store's location, for messages.
    fn place(&self) -> String;
}

/// Opens a folder or `s3://BUCKET/PREFIX`. Only the configuration is checked: an unreachable store fails on first use.
#[cfg(feature = "rocksdb")]
pub fn open(place: &str) -> io::Result<Arc<dyn Vault>> {
    open_path(Path::new(place))
}

/// Like `open`, for the value of a flag, which need not be UTF-8.
#[cfg(feature = "rocksdb")]
pub fn open_path(place: &Path) -> io::Result<Arc<dyn Vault>> {
    match as_url(place) {
        None => Ok(Arc::new(Directory(place.into()))),
        Some(("s3", location)) => Ok(Arc::new(s3::Bucket::from_env(location)?)),
        Some(_) => Err(io::Error::new(io::ErrorKind::InvalidInput, "expected a folder or s3://BUCKET/PREFIX")),
    }
}

/// Splits a location that is not a folder into its scheme and the rest.
#[cfg(feature = "rocksdb")]
pub(crate) fn as_url(place: &Path) -> Option<(&str, &str)> {
    place.to_str()?.split_once("://").filter(|(scheme, _)| !scheme.contains('/'))
}
