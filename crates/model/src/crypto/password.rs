//! Password rules: a minimum length, and a blocklist of common choices.
//!
//! There are no composition rules, because length and a blocklist are more effective (SP 800-63B). A password is always
//! used with a second factor.

use std::fmt;

use unicode_normalization::UnicodeNormalization;

use crate::base::error::Invalid;
use crate::base::ids::UserId;

/// The minimum length, given that there is a second factor.
pub const PASSWORD_CHARS_MIN: usize = 12;
/// The maximum size, which bounds the cost of hashing.
pub const PASSWORD_BYTES_MAX: usize = 512;
/// The minimum number of distinct characters.
const DIFFERENT_MIN: usize = 6;
/// A shorter user name may occur in a password by chance.
const NAME_CHARS_MIN: usize = 4;

const WORDS: &str = include_str!("../../data/password_words.txt");

/// A password, however it was typed: normalised, and never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(..)")
    }
}

impl Password {
    /// Normalises a typed password with NFKC, because keyboards encode the same letter in different ways.
    pub fn new(field: &str, typed: &str) -> Result<Self, Invalid> {
        if typed.len() > PASSWORD_BYTES_MAX {
            return Err(Invalid::new(field, format!("is longer than {PASSWORD_BYTES_MAX} bytes")));
        }
        Ok(Self(typed.nfkc().collect()))
    }

    /// What is hashed.
    pub fn bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    /// Whether a user may choose it.
    pub fn check_new(&self, field: &str, user: &UserId) -> Result<(), Invalid> {
        let bad = |reason: &str| Err(Invalid::new(field, reason.to_string()));
        if self.0.chars().count() < PASSWORD_CHARS_MIN {
            return bad("has fewer than 12 characters; several unrelated words are easy to remember");
        }
        if self.0.chars().any(char::is_control) {
            return bad("holds a control character");
        }
        let lower: Vec<char> = self.0.to_lowercase().chars().collect();
        let mut different = lower.clone();
        different.sort_unstable();
        different.dedup();
        if different.len() < DIFFERENT_MIN || is_run(&lower) {
            return bad("is repetitive or a simple sequence of letters or digits");
        }
        let text: String = lower.iter().collect();
        if user.as_str().len() >= NAME_CHARS_MIN && text.contains(&user.as_str().to_lowercase()) {
            return bad("contains the user name");
        }
        if is_made_of_words(&lower) {
            return bad("consists of commonly guessed words");
        }
        Ok(())
    }
}

/// Whether most characters repeat the previous one or are adjacent to it in the alphabet or the digits.
fn is_run(characters: &[char]) -> bool {
    let near = characters.windows(2).filter(|two| (two[0] as u32).abs_diff(two[1] as u32) <= 1).count();
    near * 4 >= (characters.len() - 1) * 3
}

/// Whether it consists only of blocklisted words, with symbols and digits around them, between them or in place of
/// letters.
fn is_made_of_words(characters: &[char]) -> bool {
    let letters: String = characters.iter().filter(|character| character.is_alphabetic()).collect();
    let is_letter = |character: &&char| character.is_alphabetic();
    let from = characters.iter().position(|character| is_letter(&character)).unwrap_or(characters.len());
    let to = characters.iter().rposition(|character| is_letter(&character)).map_or(from, |at| at + 1);
    let substituted: String = characters[from..to].iter().filter_map(|character| letter_for(*character)).collect();
    [letters, substituted].iter().any(|text| splits_into_words(text))
}

/// The letter that a symbol replaces, as in `p@ssw0rd`.
fn letter_for(character: char) -> Option<char> {
    match character {
        '0' => Some('o'),
        '1' | '!' => Some('i'),
        '3' => Some('e'),
        '4' | '@' => Some('a'),
        '5' | '$' => Some('s'),
        '7' => Some('t'),
        letter => Some(letter).filter(|letter| letter.is_alphabetic()),
    }
}

/// Whether a text is empty or consists only of blocklisted words.
fn splits_into_words(text: &str) -> bool {
    let words = || WORDS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut reached = vec![false; text.len() + 1];
    reached[0] = true;
    for at in 0..text.len() {
        if reached[at] {
            for word in words().filter(|word| text.as_bytes()[at..].starts_with(word.as_bytes())) {
                reached[at + word.len()] = true;
            }
        }
    }
    reached[text.len()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn check(text: &str) -> Result<(), String> {
        let user = UserId::new("officer-7").expect("code");
        Password::new("password", text).and_then(|it| it.check_new("password", &user)).map_err(|error| error.reason)
    }

    #[test]
    fn t12_common_passwords_are_refused() {
        for (text, reason) in [
            ("short-one!", "fewer than 12"),
            ("aaaaaaaaaaaaaaaa", "repetitive"),
            ("abababababababab", "repetitive"),
            ("123456789012", "simple sequence"),
            ("abcdefghijklmn", "simple sequence"),
            ("Password123456", "commonly guessed"),
            ("P@ssw0rd!2026#", "commonly guessed"),
            ("WelcomeWelcome1", "commonly guessed"),
            ("Summer2026Summer", "commonly guessed"),
            ("qwertyuiop[]12", "commonly guessed"),
            ("correct horse battery staple", "commonly guessed"),
            ("2026-11-27-19:39", "commonly guessed"),
            ("my officer-7 key", "contains the user name"),
            ("tab\tin a password", "control"),
        ] {
            let refused = check(text).expect_err(text);
            assert!(refused.contains(reason), "{text}: {refused}");
        }
        for good in ["teal umbrella quarrels", "vier Katzen im Regen", "7f3kqp-xw2mz9", "p\u{e9}niche sous la pluie"] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
        assert!(Password::new("p", &"x".repeat(PASSWORD_BYTES_MAX + 1)).is_err());
    }

    #[test]
    fn passwords_are_normalised_and_never_printed() {
        let one = Password::new("p", "pe\u{301}niche sous la pluie").expect("reads");
        assert_eq!(one, Password::new("p", "p\u{e9}niche sous la pluie").expect("reads"));
        assert_eq!(format!("{one:?}"), "Password(..)");
    }

    proptest! {
        #[test]
        fn any_text_is_taken_or_refused(text in any::<String>()) {
            let _ = check(&text);
        }
    }
}
