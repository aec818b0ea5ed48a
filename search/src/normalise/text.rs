//! Operations on short texts. Those of the standard library are tuned for long ones: they call `memcmp` or prepare a
//! searcher, which costs more than reading a word.

#[inline]
pub fn equal(a: &str, b: &str) -> bool {
    equal_bytes(a.as_bytes(), b.as_bytes())
}

#[inline]
pub fn equal_bytes(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a == b)
}

#[inline]
pub fn is_among(word: &str, list: &[&str]) -> bool {
    list.iter().any(|listed| equal(listed, word))
}

#[inline]
pub fn without_start<'a>(word: &'a str, start: &str) -> Option<&'a str> {
    let (affix, rest) = word.split_at_checked(start.len())?;
    equal(affix, start).then_some(rest)
}

#[inline]
pub fn without_end<'a>(word: &'a str, end: &str) -> Option<&'a str> {
    let (rest, affix) = word.split_at_checked(word.len().checked_sub(end.len())?)?;
    equal(affix, end).then_some(rest)
}

/// Whether the text contains one of these pairs of bytes.
#[inline]
pub fn has_pair(text: &str, pairs: &[[u8; 2]]) -> bool {
    text.as_bytes().windows(2).any(|two| pairs.contains(&[two[0], two[1]]))
}

/// The first `chars` characters.
#[inline]
pub fn cut(text: &str, chars: usize) -> &str {
    if text.len() <= chars {
        return text;
    }
    text.char_indices().nth(chars).map_or(text, |(end, _)| &text[..end])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn they_agree_with_the_standard_library(word in "[abж]{0,5}", part in "[abж]{0,2}", chars in 0usize..7) {
            prop_assert_eq!(equal(&word, &part), word == part);
            prop_assert_eq!(without_start(&word, &part), word.strip_prefix(part.as_str()));
            prop_assert_eq!(without_end(&word, &part), word.strip_suffix(part.as_str()));
            prop_assert_eq!(has_pair(&word, &[*b"ab", *b"bb"]), word.contains("ab") || word.contains("bb"));
            prop_assert!(cut(&word, chars).chars().eq(word.chars().take(chars)));
        }
    }
}
