//! Filters the records of a segment by their labels. Many records share few label sets, so a segment stores each set
//! once, and a query decides visibility once per set.
//!
//! The visibility rule is `model::access::grants::visible`, the same as for the stored record. None of it is repeated
//! here. A caller who was granted a list also finds its owner's other level 1 lookouts, which the stored record hides.

use std::cell::Cell;

use model::access::grants::{Grants, visible};
use model::access::labels::{Label, Labels, Visibility};
use model::access::principal::ClassId;
use model::base::ids::{AgencyId, UserId};
use model::records::record::Dataset;
use rustc_hash::FxHashSet;
use tantivy::{DocId, TantivyError};

/// Up to this many label sets are decided up front. If none is hidden, no record needs a check.
const FEW: usize = 32;

/// Which records a query may find.
#[derive(Debug, Clone, Copy)]
pub enum Sought<'a> {
    /// Every record: at primary inspection, each officer sees the action of any lookout.
    All,
    /// Only the records visible with these grants, as if no others existed.
    Of(&'a Grants),
}

/// Encodes labels for the index: dataset, owner, kind of visibility, and its classes or users. Codes contain no spaces.
pub fn written(labels: &Labels) -> String {
    let mut text = String::with_capacity(32);
    text.push_str(labels.dataset.code());
    let mut add = |word: &str| {
        text.push(' ');
        text.push_str(word);
    };
    add(labels.owner.as_str());
    match &labels.visibility {
        Visibility::LevelOne => add("1"),
        Visibility::Classes(classes) => {
            add("C");
            classes.iter().for_each(|class| add(&class.0));
        }
        Visibility::Users(users) => {
            add("U");
            users.iter().for_each(|user| add(user.as_str()));
        }
    }
    text
}

/// Whether labels, as [`written`], are those of a level 1 lookout.
pub fn is_level_one(text: &str) -> bool {
    let mut words = text.split(' ');
    words.next() == Some(Dataset::Tecs.code()) && words.nth(1) == Some("1")
}

/// The inverse of [`written`].
pub fn read(text: &str) -> Option<Labels> {
    let mut words = text.split(' ');
    let dataset = words.next().and_then(Dataset::from_code)?;
    let owner = AgencyId::new(words.next()?).ok()?;
    let visibility = match words.next()? {
        "1" if words.next().is_none() => Visibility::LevelOne,
        "C" => Visibility::Classes(words.map(|class| ClassId(class.to_string())).collect()),
        "U" => Visibility::Users(words.map(UserId::new).collect::<Result<_, _>>().ok()?),
        _ => return None,
    };
    Some(Labels { dataset, owner, visibility })
}

/// The caller's grants, with the labels that they match computed once.
pub struct Caller<'a> {
    grants: &'a Grants,
    datasets: Vec<Label>,
    labels: Vec<Label>,
}

impl<'a> Caller<'a> {
    /// `None` if the query may find every record.
    pub fn of(sought: Sought<'a>) -> Option<Self> {
        match sought {
            Sought::All => None,
            Sought::Of(grants) => Some(Self { grants, datasets: grants.datasets(), labels: grants.labels() }),
        }
    }

    /// Whether the caller sees every record that [`is_level_one`], and not through the grant of a list.
    pub fn sees_all_of_level_one(&self) -> bool {
        self.datasets.contains(&Label::Dataset(Dataset::Tecs))
            && self.labels.contains(&Label::LevelOne)
            && !self.grants.has_lists()
    }
}

/// The labels of a segment's records.
pub struct Labelled {
    /// The distinct sets, indexed by the values of `column`.
    sets: Vec<Labels>,
    /// Every label in any set.
    labels: FxHashSet<Label>,
    texts: Vec<String>,
    column: Vec<u32>,
}

impl Labelled {
    /// `texts` are the encoded label sets, and `column` has an index into them for each record.
    pub fn new(texts: Vec<String>, column: Vec<u32>) -> Result<Self, TantivyError> {
        let corrupt = || tantivy::error::DataCorruption::comment_only("labels that this program does not read");
        let sets: Vec<Labels> = texts.iter().map(|text| read(text).ok_or_else(corrupt)).collect::<Result<_, _>>()?;
        let labels = sets.iter().flat_map(Labels::indexed).collect();
        Ok(Self { sets, labels, texts, column })
    }

    pub fn labels(&self, record: DocId) -> &Labels {
        &self.sets[self.column[record as usize] as usize]
    }

    /// A record's labels, as [`written`].
    pub fn text(&self, record: DocId) -> &str {
        &self.texts[self.column[record as usize] as usize]
    }

    /// The records visible to a caller.
    pub fn shown<'a>(&'a self, caller: Option<&Caller<'a>>) -> Shown<'a> {
        let Some(Caller { grants, datasets, labels }) = caller else { return Shown(Part::All) };
        let holds = |label: &Label| self.labels.contains(label);
        if (!datasets.iter().any(holds) || !labels.iter().any(holds)) && !grants.has_lists() {
            return Shown(Part::Nothing);
        }
        let decided = vec![Cell::new(None); self.sets.len()];
        let shown = Decided { labelled: self, grants, decided };
        if self.sets.len() > FEW {
            return Shown(Part::Some(shown));
        }
        match (0..self.sets.len()).filter(|set| shown.set(*set)).count() {
            0 => Shown(Part::Nothing),
            all if all == self.sets.len() => Shown(Part::All),
            _ => Shown(Part::Some(shown)),
        }
    }
}

/// Which records of one segment are visible.
pub struct Shown<'a>(Part<'a>);

enum Part<'a> {
    All,
    Nothing,
    Some(Decided<'a>),
}

struct Decided<'a> {
    labelled: &'a Labelled,
    grants: &'a Grants,
    /// The cached decision for each set.
    decided: Vec<Cell<Option<bool>>>,
}

impl Shown<'_> {
    /// Whether any record may be visible.
    pub fn any(&self) -> bool {
        !matches!(self.0, Part::Nothing)
    }

    /// Like [`Self::any`], but exact however many label sets there are, so that hidden ones do not change the result.
    pub fn has_any(&self) -> bool {
        match &self.0 {
            Part::All => true,
            Part::Nothing => false,
            Part::Some(decided) => (0..decided.decided.len()).any(|number| decided.set(number)),
        }
    }

    /// Whether a record is visible.
    pub fn has(&self, record: DocId) -> bool {
        match &self.0 {
            Part::All => true,
            Part::Nothing => false,
            Part::Some(decided) => decided.set(decided.labelled.column[record as usize] as usize),
        }
    }
}

impl Decided<'_> {
    fn set(&self, number: usize) -> bool {
        let (Some(decided), Some(labels)) = (self.decided.get(number), self.labelled.sets.get(number)) else {
            return false;
        };
        decided.get().unwrap_or_else(|| {
            let shown = visible(self.grants, labels) || self.grants.may_have_list(labels);
            decided.set(Some(shown));
            shown
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn labels_read_as_they_are_written_and_nothing_else_does() {
        let owner = AgencyId::new("CBP").expect("a code");
        let class = |text: &str| ClassId(text.to_string());
        let user = |text: &str| UserId::new(text).expect("a code");
        for visibility in [
            Visibility::LevelOne,
            Visibility::Classes(BTreeSet::new()),
            Visibility::Classes(BTreeSet::from([class("agency:CBP"), class("CBP/gangs")])),
            Visibility::Users(BTreeSet::from([user("smith"), user("1")])),
        ] {
            let labels = Labels { dataset: Dataset::Tecs, owner: owner.clone(), visibility };
            assert_eq!(read(&written(&labels)), Some(labels.clone()), "{}", written(&labels));
            assert_eq!(is_level_one(&written(&labels)), labels.visibility == Visibility::LevelOne);
            assert!(!is_level_one(&written(&Labels { dataset: Dataset::Apis, ..labels })));
        }
        for text in
            ["", "tecs", "tecs CBP", "tecs CBP 1 x", "tecs CBP 2", "tecs CBP U smith ", "other CBP 1", "tecs  1"]
        {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
