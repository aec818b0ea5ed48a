//! Builds a match's evidence from the word alignment that was found when its index row was scored. The lookout supplies
//! only the original text of its names, which are not normalised, analysed or aligned again.

use std::sync::Arc;

use model::records::lookout::Lookout;
use model::screening::screen::Score;

use crate::index::row::Body;
use crate::normalise::tokens::{Token, is_blank, plain};
use crate::query::prepared::{PreparedName, spelling_sum, written_forms};
use crate::score::scorer::{NameFound, Scored, Scorer};

/// How the best name of an index row matches a query.
pub struct RowMatch<'a> {
    body: Body<'a>,
    found: NameFound,
    score: Score,
    /// The name's position among the [`written_forms`].
    form: usize,
    tokens: Box<[Arc<Token>]>,
}

/// The one name of a record that grading and explaining a match need.
pub struct RowName(pub(crate) PreparedName<Arc<Token>>);

impl<'a> RowMatch<'a> {
    /// `None` if the row does not identify which written name was found. `token` is as for [`Body::tokens`].
    pub(crate) fn new(
        body: Body<'a>,
        found: NameFound,
        score: Score,
        token: impl FnMut(usize, bool) -> Arc<Token>,
    ) -> Option<Self> {
        let form = form_of(found.prepared, body.name_count(), body.spellings().len())?;
        let tokens = body.tokens_of(found.prepared, token)?;
        Some(Self { body, found, score, form, tokens })
    }

    /// What [`Scorer::score`] would return. None if a name is blank, or the lookout's names or score differ from the
    /// row's. `scorer` must be the one that scored the row.
    pub fn score(self, lookout: &Lookout, scorer: &mut Scorer<'_>) -> Option<(Scored, RowName)> {
        let Self { body, found, score, form, tokens } = self;
        let texts = || written_forms(lookout).map(|(.., text)| text);
        let has_blank = || texts().any(|text| is_blank(&plain(text)));
        if !texts().map(spelling_sum).eq(body.spellings()) || (body.spellings().len() > 1 && has_blank()) {
            return None;
        }
        let (at, original, text) = written_forms(lookout).nth(form)?;
        let scored = scorer.score_with(lookout, |_, _| Some((NameFound { name: at, ..found }, text)));
        // Only aligning needs the family name and the letters.
        let (kind, name) = (lookout.names[at].kind, at as u16);
        let name = PreparedName { tokens, family: 0, letters: None, kind, name, original, is_abbreviation: false };
        (scored.score == score).then_some((scored, RowName(name)))
    }
}

/// The index of the written form that a row's name number `name` was derived from. Each form that is not blank gives
/// one or more names, in order. None if the counts of names and forms allow more than one answer.
fn form_of(name: usize, names: usize, forms: usize) -> Option<usize> {
    let (earliest, latest) = (name.saturating_sub(names.checked_sub(forms)?), name.min(forms.checked_sub(1)?));
    (earliest == latest).then_some(latest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_traced_to_its_form_only_where_that_is_certain() {
        let forms_of = |names, forms| Vec::from_iter((0..names).map(|name| form_of(name, names, forms)));
        assert_eq!(forms_of(3, 3), [Some(0), Some(1), Some(2)]);
        assert_eq!(forms_of(3, 1), [Some(0); 3]);
        assert_eq!(forms_of(3, 2), [Some(0), None, Some(1)]);
        assert_eq!(forms_of(1, 2), [None]);
    }
}
