//! Which crossings and documents the groups must filter out for a caller.

use model::records::labels::Label;
use model::records::record::Dataset;
use model::storage::pointers::Sight;

use crate::gate::Admitted;
use crate::gate::cut::Visibility;

/// The filter (`Sight`) by which groups leave out what the caller may not see. None if no filter is needed: all
/// crossings are of level 1, so a caller who sees level 1 and enhanced documents sees everything in their datasets.
pub(crate) fn sight_of(admitted: &Admitted, with_enhanced: bool) -> Option<Sight> {
    let Visibility::Gated { grants, .. } = &admitted.visibility else { return None };
    let labels = grants.labels();
    let is_partial = !with_enhanced || !labels.contains(&Label::LevelOne);
    is_partial.then(|| Sight { labels: labels.iter().map(Label::to_string).collect(), with_enhanced })
}

/// Whether a filter leaves out the crossings of some agencies.
pub(crate) fn hides_owners(sight: &Sight) -> bool {
    !sight.labels.contains(&Label::LevelOne.to_string())
}

pub(crate) fn has_dataset(admitted: &Admitted, dataset: Dataset) -> bool {
    let Visibility::Gated { grants, .. } = &admitted.visibility else { return true };
    grants.datasets().contains(&Label::Dataset(dataset))
}
