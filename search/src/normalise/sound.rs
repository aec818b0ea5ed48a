//! Phonetic codes for Latin words, coarse enough that romanisation schemes agree: `Gorbachev`, `Gorbatschow` and
//! `Harbachou` are too many edits apart for the learned spelling model (`tables::channel`). All vowels are one sound,
//! as are the sibilants and the gutturals.
//!
//! Languages read some letters differently (`ch`, `j`, `w`), so a word has two codes. Two words sound alike if they
//! have a code in common.

/// A convention of pronunciation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    /// English and French spellings, and Belarusian ones.
    Western,
    /// German and Slavic ones.
    Central,
}

const READERS: [Reader; 2] = [Reader::Western, Reader::Central];

/// The length of the shortest distinctive code. Five sounds are too few: `Hassan` and `Hussein` share such a code.
const SOUNDS_FROM: usize = 6;
const VOWEL: u8 = b'a';

/// The two codes of a word of `a` to `z`. For most words they are equal.
pub fn sounds(latin: &str) -> [Vec<u8>; 2] {
    READERS.map(|reader| {
        let mut code = Vec::with_capacity(latin.len());
        for_each_sound(latin, reader, |sound| code.push(sound));
        code
    })
}

/// Calls `each` with the sounds of a word's code.
fn for_each_sound(latin: &str, reader: Reader, mut each: impl FnMut(u8)) {
    let (mut last, mut rest) = (None, latin.as_bytes());
    while !rest.is_empty() {
        let (heard, consumed) = next(rest, reader, last);
        for &sound in heard {
            if last.replace(sound) != Some(sound) {
                each(sound);
            }
        }
        rest = &rest[consumed..];
    }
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
        // These letters count as one sound; otherwise two Chinese syllables would make a long enough code.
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

/// If `false`, [`next`] gives every reader the same sounds.
fn may_be_read_differently(latin: &str) -> bool {
    latin.bytes().any(|letter| matches!(letter, b'c' | b'j' | b'u' | b'w'))
        || matches!(latin.as_bytes(), [.., b'e' | b'h'] | [.., b'e', b'r'])
}

fn hash_of(latin: &str, reader: Reader) -> u64 {
    let (mut hash, mut length) = (0u64, 0);
    for_each_sound(latin, reader, |sound| {
        hash = (hash.rotate_left(23) ^ u64::from(sound)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        length += 1;
    });
    if length < SOUNDS_FROM { 0 } else { hash | 1 }
}

/// A hash of each code; 0 if the code is too short.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Hashes([u64; 2]);

impl Hashes {
    /// The word must consist of `a` to `z`.
    pub fn of(latin: &str) -> Self {
        // Only `x` has more sounds than letters.
        if latin.len() < SOUNDS_FROM && !latin.bytes().any(|letter| letter == b'x') {
            return Self::default();
        }
        let western = hash_of(latin, Reader::Western);
        Self([western, if may_be_read_differently(latin) { hash_of(latin, Reader::Central) } else { western }])
    }

    /// Those of the codes that are long enough.
    pub fn distinctive(self) -> impl Iterator<Item = u64> {
        self.0.into_iter().filter(|hash| *hash != 0)
    }

    pub fn marks(self) -> Marks {
        Marks(self.0.map(|hash| ((hash >> 48) | (hash & 1)) as u16))
    }
}

/// Sixteen bits of each of the [`Hashes`], which quickly rule out most pairs of words.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Marks([u16; 2]);

impl Marks {
    /// If `false`, the words certainly do not sound alike.
    pub fn may_be_alike(self, other: Self) -> bool {
        self.0.iter().any(|mark| *mark != 0 && other.0.contains(mark))
    }
}

/// The length of the longest distinctive code that `other` shares with `one`.
pub fn alike(one: &[Vec<u8>; 2], other: &str) -> Option<usize> {
    let is_read = |code: &[u8], reader: Reader| {
        let (mut rest, mut agrees) = (code.iter(), true);
        for_each_sound(other, reader, |sound| agrees &= rest.next() == Some(&sound));
        agrees && rest.next().is_none()
    };
    let distinctive = one.iter().filter(|code| code.len() >= SOUNDS_FROM);
    distinctive.filter(|code| READERS.into_iter().any(|reader| is_read(code, reader))).map(Vec::len).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortcuts_agree_with_hashing_both_codes() {
        let letters = || 'a'..='z';
        for pair in letters().flat_map(|one| letters().map(move |next| format!("{one}{next}"))) {
            for (before, after) in [("", "lam"), ("mar", ""), ("", "armatin"), ("marat", "lin"), ("maratin", "")] {
                let word = format!("{before}{pair}{after}");
                assert_eq!(Hashes::of(&word), Hashes(READERS.map(|reader| hash_of(&word, reader))), "{word}");
            }
        }
    }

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
            assert!(Hashes::of(one).marks().may_be_alike(Hashes::of(other).marks()), "{one} {other}");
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
