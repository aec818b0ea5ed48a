//! Size limits of tables.

use std::sync::atomic::{AtomicU64, Ordering};

/// The maximum size of a file or stream.
pub const FILE_BYTES_MAX: u64 = 16 << 30;
/// The maximum size of one row.
pub const ROW_BYTES_MAX: usize = 1 << 20;
/// The maximum number of cells in one row, as in a spreadsheet.
pub const COLUMNS_MAX: usize = 16_384;
/// Non-empty rows searched for the header.
pub const HEADER_ROWS_MAX: usize = 50;
/// Unpacked bytes of a whole workbook.
pub const WORKBOOK_BYTES_MAX: u64 = 1 << 30;
/// Unpacked bytes of the parts of a workbook that are held in memory: shared strings, styles and indexes.
pub const WORKBOOK_HELD_BYTES_MAX: u64 = 128 << 20;
/// Files inside a workbook.
pub const WORKBOOK_PARTS_MAX: usize = 4_096;
/// Sheets of a workbook, and tables of a file.
pub const TABLES_MAX: usize = 256;
/// Bytes and cells of an xls workbook, which is held in memory. Empty cells between others count.
pub const XLS_BYTES_MAX: u64 = 32 << 20;
pub const XLS_CELLS_MAX: usize = 2_000_000;
/// Rows of a sheet, with its header.
pub const SHEET_ROWS_MAX: u64 = 1_048_576;
/// Bytes of a pipe, which is copied so that it can be read twice.
pub const PIPE_BYTES_MAX: u64 = 1 << 30;

static WORKBOOK_BYTES: AtomicU64 = AtomicU64::new(WORKBOOK_BYTES_MAX);

/// Lowers [`WORKBOOK_BYTES_MAX`] for a process that keeps its temporary files in memory.
pub fn lower_workbook_bytes_max(bytes: u64) {
    WORKBOOK_BYTES.fetch_min(bytes, Ordering::Relaxed);
}

pub(crate) fn workbook_bytes_max() -> u64 {
    WORKBOOK_BYTES.load(Ordering::Relaxed)
}
