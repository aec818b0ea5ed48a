//! Other readings of the name in a machine readable zone, in case the scanner misread `<` fillers as letters. No check
//! digit covers the name.

/// Letters that readers mistake a filler for.
const LOOK_ALIKES: [char; 3] = ['K', 'C', 'L'];
/// A real name ends in at most this many of those letters, as in `FALCK`.
const REAL_LETTERS_MAX: usize = 3;
const READINGS_MAX: usize = 16;

/// The further readings of a name field of ASCII characters, given names first.
pub(super) fn names(field: &str) -> Vec<String> {
    // Any letter that is repeated at least four times at the end of the field is taken for a misread filler.
    let repeated = field.chars().last().filter(|last| last.is_ascii() && field.ends_with(&last.to_string().repeat(4)));
    let may_be_filler = |c: char| c == '<' || LOOK_ALIKES.contains(&c) || Some(c) == repeated;
    let (body, tail) = field.split_at(field.trim_end_matches(may_be_filler).len());
    let attached_letters = tail.find('<').unwrap_or(tail.len());
    let has_stray_letter = tail[attached_letters..].trim_start_matches('<').contains(|c| c != '<');
    let is_initial = matches!(tail[attached_letters..].trim_end_matches('<').as_bytes(), [b'<', _] | [b'<', b'<', _]);
    let is_misread = attached_letters > REAL_LETTERS_MAX || (has_stray_letter && !is_initial);
    if !is_misread && field.trim_end_matches('<').contains("<<") {
        return Vec::new();
    }
    let mut fields = match is_misread {
        true => Vec::from_iter(
            (0..=attached_letters.min(REAL_LETTERS_MAX))
                .map(|real_letters| field[..body.len() + real_letters].to_string()),
        ),
        false => vec![field.trim_end_matches('<').to_string()],
    };
    for whole in fields.clone().iter().filter(|whole| !whole.contains("<<")) {
        let pairs = whole.as_bytes().windows(2).enumerate().skip(2).take(whole.len().saturating_sub(4));
        let is_pair = |pair: &[u8]| pair.iter().all(|byte| may_be_filler(char::from(*byte)));
        fields
            .extend(pairs.filter(|(_, pair)| is_pair(pair)).map(|(at, _)| [&whole[..at], &whole[at + 2..]].join("<<")));
    }
    if let Some(letter) = tail.chars().rfind(|c| *c != '<').filter(|_| is_misread) {
        fields.insert(0, body.replace(letter, "<"));
    }
    let mut names = vec![name_of(field)];
    for name in fields.iter().map(|field| name_of(field)) {
        if name.len() > 2 && !names.contains(&name) && names.len() <= READINGS_MAX {
            names.push(name);
        }
    }
    names.split_off(1)
}

pub(super) fn name_of(field: &str) -> String {
    let (family, given) = field.split_once("<<").unwrap_or((field, ""));
    Vec::from_iter(given.split('<').chain(family.split('<')).filter(|word| !word.is_empty())).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_that_may_be_fillers_give_further_names_and_a_clean_field_none() {
        for (field, name) in [
            ("DAHL<<EMILKKKKKKKKKKKK", "EMIL DAHL"),
            ("BELLI<CMARCO<<<<<LLLLL", "MARCO BELLI"),
            ("LEALCCTIAGOCCCC<<<CCCC", "TIAGO LEAL"),
            ("DAHLKKEMIL<<<<<<<<<<<<", "EMIL DAHL"),
            ("BERGKKANNAKMARIAKKKKKK", "ANNA MARIA BERG"),
            ("BERG<<ANNAEEEEEEEEEEEE", "ANNA BERG"),
            ("BERG<<ANNA<<<<K<<<<<<<", "ANNA BERG"),
        ] {
            assert!(names(field).iter().any(|it| it == name), "{field}: {:?}", names(field));
        }
        for field in ["BROKK<<KJETIL<<<<<<<<<", "HALL<<JOHN<K<<<<<<<<<<", "FALCK<<MICHAEL<<<<<<<<", "SUKARNO<<<<<<<"] {
            assert_eq!(names(field), [""; 0], "{field}");
        }
    }
}
