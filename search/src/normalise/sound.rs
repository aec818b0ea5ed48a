//! Phonetic codes for Latin words, coarse enough that romanisation schemes agree: `Gorbachev`, `Gorbatschow` and
//! `Harbachou` are too many edits apart for the channel. All vowels are one sound, as are the sibilants and the
//! gutturals.
//!
//! Languages read some letters differently (`ch`, `j`, `w`), so a word has two codes. Words that share one sound alike.

/// A convention of pronunciation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    /// English and French spellings, and Belarusian ones.
    Western,
    /// German and Slavic ones.
    Central,
}

/// The shortest code that is distinctive: `Hassan` and `Hussein` share one of five sounds.
pub const SOUNDS_FROM: usize = 6;
const VOWEL: u8 = b'a';

/// The two codes of a word of `a` to `z`. For most words they are equal.
pub fn sounds(latin: &str) -> [Vec<u8>; 2] {
    [Reader::Western, Reader::Central].map(|reader| {
        let (mut sound, mut rest) = (Vec::with_capacity(latin.len()), latin.as_bytes());
        while !rest.is_empty() {
            let (heard, taken) = next(rest, reader, sound.last().copied());
            for one in heard {
                if sound.last() != Some(one) {
                    sound.push(*one);
                }
            }
            rest = &rest[taken..];
        }
        sound
    })
}

/// The sounds of the next letters, given the previous sound, and the number of letters consumed.
fn next(rest: &[u8], reader: Reader, last: Option<u8>) -> (&[u8], usize) {
    let (western, first) = (reader == Reader::Western, last.is_none());
    let after_consonant = last.is_some_and(|last| last != VOWEL);
    match rest {
        [b't', b's', b'c', b'h', ..] => (b"s", 4),
        [b't' | b's', b'c', b'h', ..] | [b'd', b'z' | b's', b'h', ..] => (b"s", 3),
        [b't', b's' | b'z', ..] | [b'd', b'j', ..] => (b"s", 2),
        [b'h', b's', ..] if first => (b"s", 2),
        [b'd', b'z', ..] => (b"d", 2),
        // One sound; otherwise two Chinese syllables would make a long enough code.
        [b'n', b'g', next @ ..] if !next.first().is_some_and(|next| b"aeiouy".contains(next)) => (b"N", 2),
        [b'p', b'h', ..] => (b"f", 2),
        [b'f', b'f'] => (b"v", 2),
        [b'c', b'h', ..] => (if western { b"s" } else { b"k" }, 2),
        [b'c', b'k', ..] if western => (b"k", 2),
        [b'c', b'e' | b'i' | b'y', ..] => (b"s", 1),
        [b'c', ..] => (if western { b"k" } else { b"s" }, 1),
        [b'x', ..] => (if first { b"s" } else { b"ks" }, 1),
        [b'z', ..] => (b"s", 1),
        [b'g' | b'q', ..] => (b"k", 1),
        [b'h', ..] if matches!(last, Some(b'k' | b's' | b't' | b'd' | b'b' | b'p')) => (b"", 1),
        [b'h'] if western => (b"", 1),
        [b'h', ..] => (b"k", 1),
        [b'j', ..] => (if western { b"s" } else { b"a" }, 1),
        [b'w', ..] => (if western { b"a" } else { b"v" }, 1),
        [b'u', b'l', b'a', ..] if western && first => (b"v", 1),
        [b'a' | b'e' | b'o', b'u'] | [b'a' | b'e', b'u', b'l' | b'n' | b's', ..] if western => (b"av", 2),
        [b'e'] | [b'e', b'r'] if western && after_consonant => (b"", 1),
        [b'a' | b'e' | b'i' | b'o' | b'u' | b'y', ..] => (b"a", 1),
        _ => (&rest[..1], 1),
    }
}

/// A 16-bit hash of each code, which quickly rules out most pairs of words; 0 if the code is too short.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Marks([u16; 2]);

impl Marks {
    /// The word must consist of `a` to `z`.
    pub fn of(latin: &str) -> Self {
        let mark = |sound: &[u8]| sound.iter().fold(0u16, |mark, one| mark.wrapping_mul(251) ^ u16::from(*one)).max(1);
        Self(sounds(latin).map(|sound| if sound.len() < SOUNDS_FROM { 0 } else { mark(&sound) }))
    }

    /// If `false`, the words certainly do not sound alike.
    pub fn may_be_alike(self, other: Self) -> bool {
        self.0.iter().any(|mark| *mark != 0 && other.0.contains(mark))
    }
}

/// The length of the longest distinctive code that `other` shares with `one`.
pub fn alike(one: &[Vec<u8>; 2], other: &str) -> Option<usize> {
    let others = sounds(other);
    let shared = one.iter().filter(|sound| others.contains(sound));
    shared.map(Vec::len).filter(|length| *length >= SOUNDS_FROM).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schemes_of_romanisation_sound_alike_and_other_names_do_not() {
        for (one, other) in [
            ("gorbachev", "gorbatschow"),
            ("gorbachev", "harbachou"),
            ("gorbachev", "gorbatchoff"),
            ("yeliseyev", "jelissejew"),
            ("potanin", "potanine"),
            ("khrushchev", "chruschtschow"),
            ("vladimirovich", "uladzimiravich"),
            ("alexander", "oleksandr"),
            ("gaddafi", "qadhafi"),
            ("jamaluddin", "djamaleddine"),
        ] {
            assert!(alike(&sounds(one), other).is_some(), "{one} {other}");
            assert!(Marks::of(one).may_be_alike(Marks::of(other)), "{one} {other}");
        }
        for (one, other) in [
            ("gorbachev", "gorbunov"),
            ("petrov", "petra"),
            ("hassan", "hussein"),
            ("yongshan", "yongchun"),
            ("martin", "marten2"),
        ] {
            assert_eq!(alike(&sounds(one), other), None, "{one} {other}");
        }
    }
}
