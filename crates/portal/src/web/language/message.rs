//! Translates a message that arrives as English text, such as the entry line, by matching it against [`FORMS`].

use super::catalogue::Catalogue;
use super::forms::{FORMS, MESSAGE, NUMERIC};
use super::translate::substitute;
use crate::web::wording::capitalised;

const CODE_CHARS_MAX: usize = 64;

/// The translation of the start of a text, and the rest of that text.
type Reading<'a> = (String, &'a str);

impl Catalogue {
    /// None unless the whole message is recognised and every clause of it has a translation.
    pub(super) fn message(&self, english: &str) -> Option<String> {
        self.read_placeholder(MESSAGE, english).into_iter().find(|(_, rest)| rest.is_empty()).map(|(text, _)| text)
    }

    fn read_placeholder<'a>(&self, name: &str, text: &'a str) -> Vec<Reading<'a>> {
        if let Some((_, forms)) = FORMS.iter().find(|(known, _)| *known == name) {
            return forms.iter().flat_map(|form| self.read_form(form, text)).collect();
        }
        let fits: fn(&str) -> bool = if NUMERIC.contains(&name) { is_digits } else { is_code };
        let starts = text.char_indices().take(CODE_CHARS_MAX).map(|(at, it)| text.split_at(at + it.len_utf8()));
        starts.filter(|(value, _)| fits(value)).map(|(value, rest)| (value.to_owned(), rest)).collect()
    }

    fn read_form<'a>(&self, form: &str, text: &'a str) -> Vec<Reading<'a>> {
        let mut pieces = form.split('{');
        let Some(rest) = text.strip_prefix(pieces.next().unwrap_or_default()) else { return Vec::new() };
        let translation = if is_key(form) { self.messages.get(form).cloned() } else { Some(form.to_owned()) };
        let Some(mut translation) = translation else { return Vec::new() };
        let mut matches = vec![(Vec::<String>::new(), rest)];
        for (place, (name, literal)) in pieces.filter_map(|piece| piece.split_once('}')).enumerate() {
            translation = translation.replace(&format!("{{{name}}}"), &format!("{{{place}}}"));
            for (values, rest) in std::mem::take(&mut matches) {
                for (value, rest) in self.read_placeholder(name, rest) {
                    let Some(rest) = rest.strip_prefix(literal) else { continue };
                    let mut values = values.clone();
                    values.push(value);
                    matches.push((values, rest));
                }
            }
        }
        // "The {document} has expired" may become "{document} a expiré".
        let needs_capital = form.starts_with(char::is_uppercase) && translation.starts_with('{');
        let fill = |values: &[String]| {
            let filled = substitute(&translation, values);
            if needs_capital { capitalised(&filled) } else { filled }
        };
        matches.into_iter().map(|(values, rest)| (fill(&values), rest)).collect()
    }
}

/// Whether a form needs a translation.
pub(super) fn is_key(form: &str) -> bool {
    form.contains(' ') || form.starts_with(char::is_alphabetic)
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|it| it.is_ascii_digit())
}

/// One word, or groups of capitals and digits. A code therefore cannot swallow a clause that has no form.
fn is_code(text: &str) -> bool {
    !text.contains(char::is_whitespace)
        || text.chars().all(|it| it.is_uppercase() || it.is_numeric() || " -/".contains(it))
}
