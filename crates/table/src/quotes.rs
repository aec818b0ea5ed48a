//! Tells whether a position in comma-separated text is inside quotes, for code that passes the text on unparsed.

/// Follows the CSV parser byte by byte.
pub struct Quotes {
    parser: csv_core::Reader,
    open: bool,
    just_closed: bool,
}

impl Default for Quotes {
    fn default() -> Self {
        Self { parser: csv_core::Reader::new(), open: false, just_closed: false }
    }
}

impl Quotes {
    /// Processes the next byte.
    pub fn push(&mut self, byte: u8) {
        let (_, _, written) = self.parser.read_field(&[byte], &mut [0]);
        // The parser drops the quotes around a cell, and the first of a doubled quote.
        let toggles = byte == b'"' && (written == 0 || self.just_closed);
        self.just_closed = toggles && self.open;
        self.open ^= toggles;
    }

    /// Whether the bytes so far end inside quotes.
    pub fn is_open(&self) -> bool {
        self.open
    }
}
