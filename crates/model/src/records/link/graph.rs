//! Breadth-first traversal of links. It sees only the links that the caller supplies, so omitted links leave no trace.

use std::collections::BTreeSet;

use crate::base::ids::RecordId;

/// A link of a record, and the record that it leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    pub link: RecordId,
    pub to: RecordId,
}

/// The result of a traversal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Graph {
    /// Records with their distance, in visiting order.
    pub records: Vec<(RecordId, u32)>,
    /// Links in the same order; both ends of each are among the records.
    pub links: Vec<RecordId>,
    /// Whether the traversal stopped at its limit with links remaining.
    pub more: bool,
}

/// Traverses from a record, up to a depth and a number of links. `next` returns a record's next link after a given one,
/// in id order.
pub fn walk<E>(
    start: RecordId,
    depth: u32,
    limit: usize,
    mut next: impl FnMut(RecordId, Option<RecordId>) -> Result<Option<Step>, E>,
) -> Result<Graph, E> {
    let mut walker = Walker::new(start, depth, limit);
    while let Some((record, after)) = walker.wanted() {
        walker.take(next(record, after)?);
    }
    Ok(walker.graph)
}

/// [`walk`] one read at a time, for callers whose reads are asynchronous.
pub struct Walker {
    pub graph: Graph,
    depth: u32,
    limit: usize,
    seen_records: BTreeSet<RecordId>,
    seen_links: BTreeSet<RecordId>,
    /// The index of the record whose links are being read.
    at: usize,
    after: Option<RecordId>,
}

impl Walker {
    /// Starts at a record.
    pub fn new(start: RecordId, depth: u32, limit: usize) -> Self {
        let graph = Graph { records: vec![(start, 0)], links: Vec::new(), more: false };
        Self { graph, depth, limit, seen_records: [start].into(), seen_links: BTreeSet::new(), at: 0, after: None }
    }

    /// The record whose next link is needed, and the link before that. None when the walk has ended.
    pub fn wanted(&self) -> Option<(RecordId, Option<RecordId>)> {
        let (record, distance) = self.graph.records.get(self.at)?;
        (*distance < self.depth && !self.graph.more).then_some((*record, self.after))
    }

    /// Takes the result of that read.
    pub fn take(&mut self, step: Option<Step>) {
        self.after = step.map(|step| step.link);
        match step.zip(self.graph.records.get(self.at).copied()) {
            None => self.at += 1,
            Some((step, _)) if !self.seen_links.insert(step.link) => {}
            Some(_) if self.graph.links.len() == self.limit => self.graph.more = true,
            Some((Step { link, to }, (_, distance))) => {
                self.graph.links.push(link);
                self.graph.records.extend(self.seen_records.insert(to).then_some((to, distance + 1)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;
    use std::convert::Infallible;

    /// The id of a numbered record or link.
    fn id(number: usize) -> RecordId {
        RecordId([number as u8; 16])
    }

    /// Links by index, each between two records.
    type Links = BTreeMap<usize, (usize, usize)>;

    fn walked(links: &Links, depth: u32, limit: usize, sees: impl Fn(usize) -> bool) -> Graph {
        let next = |record: RecordId, after: Option<RecordId>| {
            let mut later = links.iter().filter(|(link, _)| after.is_none_or(|after| id(**link) > after));
            let step = later.find_map(|(link, (a, b))| {
                let to = if id(*a) == record { *b } else { *a };
                let touches_record = id(*a) == record || id(*b) == record;
                (touches_record && sees(*link) && sees(to)).then(|| Step { link: id(*link), to: id(to) })
            });
            Ok::<_, Infallible>(step)
        };
        let Ok(graph) = walk(id(0), depth, limit, next);
        graph
    }

    #[test]
    fn a_walk_respects_its_limits_and_reports_truncation() {
        // 0 - 1 - 2 - 3, and 0 - 2.
        let links = Links::from([(100, (0, 1)), (101, (1, 2)), (102, (2, 3)), (103, (2, 0))]);
        let graph = |records: &[(usize, u32)], links: &[usize], more| Graph {
            records: records.iter().map(|(record, distance)| (id(*record), *distance)).collect(),
            links: links.iter().map(|link| id(*link)).collect(),
            more,
        };
        let walked = |depth, limit| walked(&links, depth, limit, |_| true);
        assert_eq!(walked(0, 9), graph(&[(0, 0)], &[], false));
        assert_eq!(walked(1, 9), graph(&[(0, 0), (1, 1), (2, 1)], &[100, 103], false));
        let whole = graph(&[(0, 0), (1, 1), (2, 1), (3, 2)], &[100, 103, 101, 102], false);
        assert_eq!((walked(2, 9), walked(2, 4)), (whole.clone(), whole), "a result that just fits is not truncated");
        assert_eq!(walked(2, 3), graph(&[(0, 0), (1, 1), (2, 1)], &[100, 103, 101], true));
    }

    proptest! {
        /// Records are 0 to 9 and links start at 100. Either may be hidden.
        #[test]
        fn hidden_records_and_links_leave_no_trace(
            ends in proptest::collection::vec((0usize..10, 0usize..10), 0..30),
            hidden in proptest::collection::btree_set(prop_oneof![1usize..10, 100usize..130], 0..12),
            depth in 0u32..5,
            limit in 0usize..12,
        ) {
            let links: Links = (100..).zip(ends).filter(|(_, (a, b))| a != b).collect();
            let sees = |number: usize| !hidden.contains(&number);
            let rest = links.iter().filter(|(link, (a, b))| sees(**link) && sees(*a) && sees(*b));
            let rest: Links = rest.map(|(link, ends)| (*link, *ends)).collect();
            let graph = walked(&links, depth, limit, sees);
            prop_assert_eq!(&graph, &walked(&rest, depth, limit, |_| true));
            prop_assert!(graph.links.len() <= limit);
        }

        #[test]
        fn every_record_is_reached_by_a_shortest_path(
            ends in proptest::collection::vec((0usize..10, 0usize..10), 0..30),
            depth in 0u32..5,
        ) {
            let links: Links = (100..).zip(ends).filter(|(_, (a, b))| a != b).collect();
            let mut nearest = BTreeMap::from([(0, 0)]);
            for distance in 1..=depth {
                let reached: Vec<usize> = nearest.keys().copied().collect();
                for (a, b) in links.values().flat_map(|(a, b)| [(a, b), (b, a)]) {
                    if reached.contains(a) {
                        nearest.entry(*b).or_insert(distance);
                    }
                }
            }
            let graph = walked(&links, depth, usize::MAX, |_| true);
            let seen_records: BTreeMap<usize, u32> = graph.records.iter().map(|(id, at)| (usize::from(id.0[0]), *at)).collect();
            prop_assert_eq!(seen_records.len(), graph.records.len(), "each once");
            prop_assert_eq!(seen_records, nearest);
        }
    }
}
