//! One page of a list that is ordered by time.

use model::base::limits::PAGE_BYTES_MAX;
use model::records::record::RecordHeader;

use crate::runtime::error::ApiError;
use crate::services::requests::page_size;

/// A page that is being filled.
pub struct Page<T> {
    size: usize,
    bytes: usize,
    pub headers: Vec<RecordHeader>,
    pub rows: Vec<T>,
}

impl<T> Page<T> {
    pub fn new(size: u32) -> Result<Self, ApiError> {
        Ok(Self { size: page_size(size)?, bytes: 0, headers: Vec::new(), rows: Vec::new() })
    }

    pub fn is_full(&self) -> bool {
        self.rows.len() >= self.size || self.bytes >= PAGE_BYTES_MAX
    }

    pub fn push(&mut self, header: RecordHeader, bytes: usize, row: T) {
        self.bytes += bytes;
        self.headers.push(header);
        self.rows.push(row);
    }
}
