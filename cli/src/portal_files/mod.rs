//! Provides the command line's file readers to the portal.

mod columns;
mod lists;
mod manifests;
mod memory;
mod travellers;

use client::Client;
use futures_util::future::BoxFuture;
use portal::files::{
    Description, FileError, Files, ImportMode, Imported, Layout, List, ListDescription, ManifestList, ReportRow,
    Screened, Traveller, Travellers,
};
use table::OutputFormat;

/// The readers of `portcullis batch` and `portcullis import`. Using them moves the process's temporary files to memory.
pub struct CliFiles;

impl Files for CliFiles {
    fn describe_travellers(&self, file: Vec<u8>, layout: &Layout) -> Result<Description, FileError> {
        Ok(travellers::describe(&memory::input(file)?, layout))
    }

    fn read_travellers(&self, file: Vec<u8>, layout: &Layout) -> Result<Travellers, FileError> {
        travellers::read(&memory::input(file)?, layout)
    }

    fn screen(&self, client: Client, rows: Vec<Traveller>) -> BoxFuture<'static, Result<Vec<Screened>, FileError>> {
        Box::pin(travellers::screen(client, rows))
    }

    fn report(
        &self,
        file: Vec<u8>,
        layout: &Layout,
        rows: Vec<ReportRow>,
        format: OutputFormat,
    ) -> Result<Vec<u8>, FileError> {
        travellers::report(&memory::input(file)?, layout, rows, format)
    }

    fn read_manifest(&self, file: Vec<u8>, layout: &Layout) -> Result<ManifestList, FileError> {
        manifests::read(&file, layout)
    }

    fn describe_list(&self, list: &List) -> Result<ListDescription, FileError> {
        lists::describe(list)
    }

    fn import(
        &self,
        client: Client,
        list: &List,
        mode: ImportMode,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<Imported, FileError> {
        lists::import(client, list, mode, progress)
    }
}
