//! A checksum for the content of small files.

use sha2::{Digest, Sha256};

const SUM_BYTES: usize = 8;

/// The content, followed by the first bytes of its SHA-256.
pub fn with_checksum(content: &[u8]) -> Vec<u8> {
    [content, &Sha256::digest(content)[..SUM_BYTES]].concat()
}

/// The content of such a file. None if it is damaged.
pub fn verified(file: &[u8]) -> Option<&[u8]> {
    let (content, sum) = file.split_last_chunk::<SUM_BYTES>()?;
    (Sha256::digest(content)[..SUM_BYTES] == sum[..]).then_some(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_stays_and_every_flip_or_cut_is_noticed() {
        let file = with_checksum(b"abc");
        assert_eq!(file, b"abc\xba\x78\x16\xbf\x8f\x01\xcf\xea");
        assert_eq!(verified(&file), Some(&b"abc"[..]));
        for bit in 0..file.len() * 8 {
            let mut flipped = file.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_eq!((verified(&flipped), verified(&file[..bit / 8])), (None, None));
        }
    }
}
