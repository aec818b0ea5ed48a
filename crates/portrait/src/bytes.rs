//! Reads big-endian fields without passing the end.

use crate::Error;

/// The bytes that have not been read yet.
pub struct Bytes<'a>(pub &'a [u8]);

impl<'a> Bytes<'a> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn take(&mut self, count: u64) -> Result<&'a [u8], Error> {
        let parts = usize::try_from(count).ok().and_then(|count| self.0.split_at_checked(count));
        let (taken, rest) = parts.ok_or(Error::Damaged("it ends too early"))?;
        self.0 = rest;
        Ok(taken)
    }

    /// A number of at most eight bytes.
    pub fn number(&mut self, bytes: u64) -> Result<u64, Error> {
        Ok(self.take(bytes)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// The rest of a part whose `length` includes a header that has been read.
    pub fn rest_of(&mut self, length: u64, header: u64) -> Result<&'a [u8], Error> {
        self.take(length.checked_sub(header).ok_or(Error::Damaged("a part is shorter than its header"))?)
    }
}
