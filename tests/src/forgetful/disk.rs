//! A test's handle to a disk, which it can mount, power off and power on again.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fuser::{BackgroundSession, Config, MountOption};

use super::Survives;
use super::mount::{Power, Served, Shared, State, locked};
use crate::{Rng, wait_for};

/// A mounted disk.
pub struct Disk {
    directory: PathBuf,
    shared: Shared,
    mounted: Mutex<Option<BackgroundSession>>,
}

impl Disk {
    /// Mounts an empty disk on an existing directory.
    pub fn mount(directory: &Path) -> io::Result<Self> {
        let shared = Arc::new(Mutex::new(State::new()));
        let mounted = Mutex::new(Some(serve(directory, &shared)?));
        Ok(Self { directory: directory.to_path_buf(), shared, mounted })
    }

    /// Cuts the power after this many more changes of bytes, lengths or names.
    pub fn power_off_after(&self, changes: u64) {
        let mut state = locked(&self.shared);
        state.off_at = Some(state.tree.changes() + changes);
        state.changed();
    }

    /// Cuts the power: nothing becomes durable any more, and syncs block.
    pub fn power_off(&self) {
        locked(&self.shared).power_off();
    }

    /// Whether the power is off.
    pub fn is_off(&self) -> bool {
        locked(&self.shared).power != Power::On
    }

    /// Releases the calls that block on a disk without power, so that killed processes can exit. Has no effect on other
    /// disks.
    pub fn unblock(&self) {
        let mut state = locked(&self.shared);
        if state.power != Power::On {
            state.unblock();
        }
    }

    /// From now on syncs succeed and make nothing durable.
    pub fn lie(&self) {
        locked(&self.shared).lies = true;
    }

    /// Restores power and discards the unsynced changes, except those that `survives` keeps. The disk must not be in
    /// use; the kernel's cache is dropped too.
    pub fn power_on(&self, survives: Survives, rng: &mut Rng) {
        // A process that another test is starting holds copies of our descriptors until it calls exec.
        wait_for("the disk's files are closed", Duration::from_secs(10), || {
            (!is_in_use(&self.directory)).then_some(())
        });
        let mut mounted = self.mounted.lock().unwrap_or_else(PoisonError::into_inner);
        let ended = mounted.take().map_or(Ok(()), BackgroundSession::umount_and_join);
        ended.unwrap_or_else(|error| panic!("{} is in use: {error}", self.directory.display()));
        let mut state = locked(&self.shared);
        let Power::Off(last) = state.power else { panic!("the power of {} is on", self.directory.display()) };
        state.tree.cut(last, survives, rng);
        (state.power, state.is_unblocked) = (Power::On, false);
        drop(state);
        *mounted = Some(serve(&self.directory, &self.shared).expect("mounts as before"));
    }
}

/// Whether any process has a file below the directory open.
fn is_in_use(directory: &Path) -> bool {
    let entries = |path: PathBuf| std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut descriptors = entries("/proc".into()).flat_map(|process| entries(process.join("fd")));
    descriptors.any(|descriptor| descriptor.read_link().is_ok_and(|file| file.starts_with(directory)))
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.unblock();
        let mounted = self.mounted.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(Err(error)) = mounted.map(BackgroundSession::umount_and_join) {
            eprintln!("{} stays mounted: {error}", self.directory.display());
        }
    }
}

fn serve(directory: &Path, shared: &Shared) -> io::Result<BackgroundSession> {
    let mut config = Config::default();
    config.mount_options = vec![MountOption::FSName("forgetful".into())];
    fuser::spawn_mount(Served::new(shared.clone()), directory, &config)
}
