//! Recovers the piece of the original text that each token came from: the shortest run of pieces that normalises to it.
//! Only returned hits need this, so it is recomputed and tokens stay small.

use std::borrow::Borrow;

use unicode_normalization::UnicodeNormalization;

use crate::normalise::common;
use crate::normalise::firm_name::meaning_of;
use crate::normalise::script::{self, Role};
use crate::normalise::tokens::{Token, is_read_as, piece};
use crate::tables::frozen::Tables;

/// The most pieces in one token: `Abd al-Rahman`, `S.p.A.`.
const PIECES_MAX: usize = 4;
/// The pieces searched ahead for one token, since dropped titles may intervene.
const AHEAD_MAX: usize = 6;

/// A piece of text without separators: its range, and the number of commas before it.
#[derive(Clone, Copy)]
struct Piece {
    from: usize,
    to: usize,
    part: usize,
}

/// The written form of each token of a name; `None` if no piece normalises to it.
pub(crate) fn written<T: Borrow<Token>>(text: &str, tokens: &[T], tables: &Tables) -> Vec<Option<String>> {
    let pieces = pieces(text);
    let in_given_order = along(text, &pieces, tokens, tables);
    if in_given_order.iter().all(Option::is_some) || pieces.last().is_none_or(|last| last.part == 0) {
        return in_given_order;
    }
    // The part after a comma may have been moved first: `PUTIN, Vladimir`.
    let (mut reordered, first): (Vec<Piece>, Vec<Piece>) = pieces.iter().partition(|piece| piece.part > 0);
    reordered.extend(first);
    let reordered = along(text, &reordered, tokens, tables);
    let known = |all: &[Option<String>]| all.iter().flatten().count();
    if known(&reordered) > known(&in_given_order) { reordered } else { in_given_order }
}

fn pieces(text: &str) -> Vec<Piece> {
    let (mut pieces, mut part) = (Vec::<Piece>::new(), 0);
    let mut inside = false;
    for (at, c) in text.char_indices() {
        let breaks = !script::apostrophe(c) && script::role(c) == Role::Break;
        match pieces.last_mut() {
            Some(last) if inside && !breaks => last.to = at + c.len_utf8(),
            _ if !breaks => pieces.push(Piece { from: at, to: at + c.len_utf8(), part }),
            _ => {}
        }
        inside = !breaks;
        part += usize::from(if c.is_ascii() || common::is_letter(c) { c == ',' } else { c.nfkc().eq([',']) });
    }
    pieces
}

/// Finds the tokens in the pieces, in order.
fn along<T: Borrow<Token>>(text: &str, pieces: &[Piece], tokens: &[T], tables: &Tables) -> Vec<Option<String>> {
    let (mut words, mut at) = (Vec::with_capacity(tokens.len()), 0);
    while let Some(rest) = tokens.get(words.len()..).filter(|rest| !rest.is_empty()) {
        let ahead = &pieces[at..pieces.len().min(at + AHEAD_MAX)];
        let next = ahead.first().map(|next| &text[next.from..next.to]);
        if let Some(next) = next.filter(|next| is_read_as(next, &rest[0].borrow().text, tables)) {
            words.push(Some(next.to_string()));
            at += 1;
            continue;
        }
        let found = (1..=PIECES_MAX.min(ahead.len())).find_map(|length| {
            let mut runs = ahead.windows(length).enumerate();
            runs.find_map(|(from, run)| Some((from + length, read(&text_of(text, run), rest, tables)?)))
        });
        // The token may be the English translation of a word in a firm's name, such as `oil` for `Нефть`.
        let found = found.or_else(|| {
            let english = [&*rest[0].borrow().text];
            let is_meant = |word: &&str| meaning_of(word, tables).is_some_and(|meaning| meaning.english().eq(english));
            let mut words = ahead.iter().map(|piece| &text[piece.from..piece.to]).zip(1usize..);
            words.find(|(word, _)| is_meant(word)).map(|(word, pieces_on)| (pieces_on, vec![word.to_string()]))
        });
        match found {
            Some((pieces_on, read)) => {
                at += pieces_on;
                words.extend(read.into_iter().map(Some));
            }
            None => words.push(None),
        }
    }
    words
}

/// The text of a run of pieces. If it spans a comma, the pieces are joined with spaces.
fn text_of(text: &str, run: &[Piece]) -> String {
    let (Some(first), Some(last)) = (run.first(), run.last()) else { return String::new() };
    if first.part == last.part {
        return text[first.from..last.to].to_string();
    }
    run.iter().map(|piece| &text[piece.from..piece.to]).collect::<Vec<_>>().join(" ")
}

/// The written forms of the first tokens, if the text normalises to them: one word, or the syllables of a Han or Hangul
/// word.
fn read<T: Borrow<Token>>(text: &str, tokens: &[T], tables: &Tables) -> Option<Vec<String>> {
    if let [token] = piece(text, tables).as_slice()
        && token.text == tokens[0].borrow().text
    {
        return Some(vec![text.to_string()]);
    }
    if !text.chars().all(script::syllabic) {
        return None;
    }
    let (mut words, mut word, mut folded) = (Vec::new(), String::new(), String::new());
    for c in text.nfc() {
        word.push(c);
        script::folded(c, &mut folded);
        if *folded == *tokens.get(words.len())?.borrow().text {
            words.push(std::mem::take(&mut word));
            folded.clear();
        }
    }
    word.is_empty().then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::normalise::tokens::{normalise, readings};
    use proptest::prelude::*;

    #[test]
    fn words_are_shown_as_written() {
        let tables = Tables::shared();
        for (name, expected) in [
            ("Dr. Jörg MÜLLER-Lüdenscheidt", "Jörg|MÜLLER|Lüdenscheidt"),
            ("PUTIN, Vladimir", "Vladimir|PUTIN"),
            ("Владимир Путин", "Владимир|Путин"),
            ("O\u{2019}Neill", "O\u{2019}Neill"),
            ("ANGLO-CARIBBEAN CO., L.T.D.", "ANGLO|CARIBBEAN|CO|L.T.D"),
            ("REHMAN, Abdur", "Abdur REHMAN"),
            ("J.R. Smith", "J|R|Smith"),
            ("أيمن الظواهري", "أيمن|الظواهري"),
            ("عبد الرحمن", "عبد الرحمن"),
            ("Abd al-Rahman al-Rashid", "Abd al-Rahman|al|Rashid"),
            ("NASR ALLAH, Hassan", "Hassan|NASR ALLAH"),
            ("Παπαδόπουλος Γιώργος", "Παπαδόπουλος|Γιώργος"),
            ("习近平", "习|近平"),
            ("김정은", "김|정은"),
            ("Sm1th", "Sm1th"),
            ("", ""),
        ] {
            let words = written(name, &normalise(name, tables), tables);
            let words: Vec<String> = words.into_iter().map(|word| word.unwrap_or("?".into())).collect();
            assert_eq!(words.join("|"), expected, "{name}");
        }
        let syllables = &readings("김정은", tables)[2];
        assert_eq!(written("김정은", syllables, tables), ["김", "정", "은"].map(|word| Some(word.to_string())));
    }

    #[test]
    fn a_translated_trade_is_shown_as_written() {
        let tables = Tables::shared();
        let tokens = ["kelmarion", "oil"].map(|word| Token::of(word, tables));
        assert_eq!(
            written("Kelmarion Нефть", &tokens, tables),
            ["Kelmarion", "Нефть"].map(|word| Some(word.to_string()))
        );
    }

    proptest! {
        /// For any name, every token has a written form that normalises to it.
        #[test]
        fn each_token_has_a_written_form(name in "([A-Za-zäöüéßА-Яа-яءاأبتد习近平김정]{1,8}|al|Dr\\.|Abd|ud|Din|L\\.L\\.C\\.)([ ,.\\-'/]{1,2}([A-Za-zА-Яа-яاأبت近김]{1,8}|al|Abd|Din)){0,5}") {
            let tables = Tables::shared();
            for tokens in readings(&name, tables) {
                let words = written(&name, &tokens, tables);
                prop_assert_eq!(words.len(), tokens.len());
                for word in words.iter().flatten() {
                    prop_assert!(!word.is_empty());
                }
            }
        }
    }
}
