//! Where backups lie: files under names, each written once and whole, so that a copy to an object store is one too.

use std::io;

/// A place for one node's backups. Names have at most one `/`. Calls may block.
pub trait Vault: Send + Sync + 'static {
    /// A file, if it is there.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>>;
    /// Writes a file whole or not at all, durably.
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()>;
    /// What a folder holds, or with an empty name the folders, in order.
    fn list(&self, folder: &str) -> io::Result<Vec<String>>;
    /// Removes a file, or a folder with all in it, if it is there.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Where it is, for messages.
    fn place(&self) -> String;
}

#[cfg(feature = "rocksdb")]
pub use directory::Directory;

#[cfg(feature = "rocksdb")]
mod directory {
    use std::fs::{self, File};
    use std::io::{self, Write};
    use std::path::PathBuf;

    use rustix::fs::{Advice, fadvise};

    /// A directory, which must be there: one that is made would hide that its device is not mounted.
    pub struct Directory(pub PathBuf);

    fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
        match result {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            result => result.map(Some),
        }
    }

    impl super::Vault for Directory {
        fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
            unless_missing(fs::read(self.0.join(name)))
        }

        fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
            let (target, temporary) = (self.0.join(name), self.0.join(format!("{name}.new")));
            let folder = target.parent().unwrap_or(&self.0);
            if folder != self.0 && !folder.is_dir() {
                fs::create_dir(folder)?;
                File::open(&self.0)?.sync_all()?;
            }
            let mut file = File::create(&temporary)?;
            file.write_all(bytes)?;
            file.sync_all()?;
            // So that what is read back comes from the device, and the node's own pages stay. It is advice, which a file system may not take.
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
            fs::rename(&temporary, &target)?;
            File::open(folder)?.sync_all()
        }

        fn list(&self, folder: &str) -> io::Result<Vec<String>> {
            let entries = fs::read_dir(self.0.join(folder));
            let entries = if folder.is_empty() { Some(entries?) } else { unless_missing(entries)? };
            let names =
                entries.into_iter().flatten().map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
            let mut names = names.collect::<io::Result<Vec<_>>>()?;
            names.sort();
            Ok(names)
        }

        fn remove(&self, name: &str) -> io::Result<()> {
            let path = self.0.join(name);
            unless_missing(if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }).map(drop)
        }

        fn place(&self) -> String {
            self.0.display().to_string()
        }
    }
}
