//! What a recovery may lose, in words for those who sign.

use super::{Plan, Watch};

impl Plan {
    /// The sentences of [`Plan::may_be_lost`], from the other fields.
    pub fn losses(&self) -> Vec<String> {
        let Self { group, source, watch, ledger, .. } = self;
        let (until, last) = (source.complete_until.0, source.last.index);
        let mut sentences = vec![
            lookouts(watch, last),
            format!(
                "Other changes to {group} that were acknowledged after {until} (entry {last}): crossings \
                 (including those that offline ports delivered), cases, manifests, subject records, images, valid \
                 documents, pending edits and notices. A document that was set back to valid since may be reported \
                 again."
            ),
            "The audit log may tell of changes that are lost, and lack the events of the last lookouts. A link may be \
             known at one end alone."
                .into(),
            match ledger {
                Some(_) => "Legal holds and purges that the retention ledger did not have yet; the others are applied \
                            again. A running purge is stopped."
                    .into(),
                None => format!(
                    "Legal holds and purges after {until}: no backup has a retention ledger of {group}. A running \
                     purge is stopped."
                ),
            },
            "Change feeds report a gap, and partners must fetch a new handover. Running imports must be repeated."
                .into(),
        ];
        if source.committed < last {
            sentences.push(format!(
                "The entries after {} may never have been acknowledged. They are applied.",
                source.committed
            ));
        }
        sentences
    }
}

fn lookouts(Watch { mark, node, last, is_mark_reached }: &Watch, source: u64) -> String {
    let what = "lookout, override or report of a lost, stolen or revoked document";
    let remedy = "Import the lists again, and enter recent lookouts again from the audit log.";
    match mark {
        Some(_) if *is_mark_reached && last.index > source => {
            format!("No acknowledged {what}: those that the source lacks are taken from node {node}.")
        }
        Some(_) if *is_mark_reached => format!("No acknowledged {what}: the source has them all."),
        Some(mark) => format!(
            "LOOKOUTS MAY BE LOST: a {what} may have been acknowledged as late as entry {mark}, which no reachable \
             copy is known to have. {remedy}"
        ),
        None => format!("LOOKOUTS MAY BE LOST: without a watch mark it is unknown whether any {what} is. {remedy}"),
    }
}
