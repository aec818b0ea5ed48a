//! Decides whether a match is new to the owner of a row.

use std::collections::BTreeSet;

use proto::v1::{KnownMatch, SubscriptionRow};

/// Whether a match tells nothing beyond an earlier one of the same row.
pub fn repeats(found: &KnownMatch, earlier: &KnownMatch) -> bool {
    (&found.record, &found.action) == (&earlier.record, &earlier.action)
        && (found.possible || !earlier.possible)
        && (found.document_state.is_empty() || found.document_state == earlier.document_state)
}

/// Whether the owner had a match before subscribing.
pub fn was_known(found: &KnownMatch, row: &SubscriptionRow) -> bool {
    // A batch result does not say which of a row's documents was reported lost or stolen. If the row has several, the
    // match counts as new, because repeating an alert is better than missing one.
    let documents = row.queries.iter().flat_map(|query| [&query.document, &query.mrz]).filter(|it| !it.is_empty());
    let has_one_document = BTreeSet::from_iter(documents).len() == 1;
    row.known.iter().any(|known| match known.record.as_str() {
        "" => has_one_document && found.action.is_empty() && found.document_state == known.document_state,
        _ => repeats(found, known),
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::ScreenRequest;

    use super::*;

    fn known_match(record: &str, possible: bool, action: &str, state: &str) -> KnownMatch {
        KnownMatch { record: record.into(), possible, action: action.into(), document_state: state.into() }
    }

    #[test]
    fn a_match_is_new_if_it_became_a_hit_or_has_another_action_or_report() {
        let (hit, possible) = (known_match("a", false, "refer", ""), known_match("a", true, "refer", ""));
        assert!(repeats(&hit, &hit) && repeats(&possible, &hit) && !repeats(&hit, &possible));
        for new in [
            known_match("b", false, "refer", ""),
            known_match("a", true, "armed-and-dangerous", ""),
            known_match("a", false, "refer", "lost"),
        ] {
            assert!(!repeats(&new, &hit), "{new:?}");
        }
    }

    #[test]
    fn a_known_report_of_one_document_does_not_hide_that_of_another() {
        let row = |documents: &[&str]| SubscriptionRow {
            queries: documents
                .iter()
                .map(|it| ScreenRequest { document: it.to_string(), ..Default::default() })
                .collect(),
            known: vec![known_match("", false, "", "stolen")],
            ..Default::default()
        };
        assert!(was_known(&known_match("d", false, "", "stolen"), &row(&["X1", "X1"])));
        assert!(!was_known(&known_match("d", false, "", "stolen"), &row(&["X1", "X2"])));
        assert!(!was_known(&known_match("d", false, "", "revoked"), &row(&["X1"])));
        assert!(!was_known(&known_match("a", false, "refer", "stolen"), &row(&["X1"])));
    }
}
