//! One pass over a file: reads it, sends its entries to an import or a preview, and counts what is rejected.

use cli_base::error::CliError;
use client::source_ids::{further_ids, reference_of};
use client::{Acknowledged, Batch, ClientError, Entry, ImportSession, Preview, Previewable, v1};
use lists::batches::{self, Piece};
use lists::{Content, Format, ImportError, Reader, Rejection};
use model::base::limits::{IMPORT_BATCH_MAX, REJECTIONS_SHOWN_MAX};
use model::records::source::limit::HELD_FIELD;
use tokio::sync::mpsc;

use super::observer::{Meter, WARNING};
use super::recording::{self, Recording};
use super::slot_order::SlotOrder;
use super::summary::Summary;
use super::{Checks, Manner};

/// Where the batches go: an import or a preview. A batch holds either entries or the references of stored entries that
/// must not be removed.
pub trait Destination<E> {
    /// Whether this is a preview, whose batches are recorded so that the import can send them again.
    const IS_PREVIEW: bool = false;

    /// May return the acknowledgement of this batch or of an earlier one.
    async fn put(&mut self, batch: Batch<E>) -> Result<Option<Acknowledged<E>>, ClientError>;
    /// The oldest acknowledgement that is outstanding.
    async fn outstanding(&mut self) -> Result<Option<Acknowledged<E>>, ClientError>;
}

impl<E: Entry> Destination<E> for ImportSession<E> {
    async fn put(&mut self, Batch { entries, kept }: Batch<E>) -> Result<Option<Acknowledged<E>>, ClientError> {
        if kept.is_empty() { self.send(entries).await } else { self.keep(kept).await }
    }

    async fn outstanding(&mut self) -> Result<Option<Acknowledged<E>>, ClientError> {
        self.acknowledged().await
    }
}

impl<E: Previewable> Destination<E> for Preview<E> {
    const IS_PREVIEW: bool = true;

    async fn put(&mut self, batch: Batch<E>) -> Result<Option<Acknowledged<E>>, ClientError> {
        self.send(batch).await
    }

    async fn outstanding(&mut self) -> Result<Option<Acknowledged<E>>, ClientError> {
        self.acknowledged().await
    }
}

/// A pass and its result.
#[derive(Default)]
pub struct Pass {
    pub summary: Summary,
    /// The input file's name, for reporting the rows that the cluster rejects.
    file: String,
    remove_missing: bool,
    /// Whether an entry may have become several lookouts, as in a published list.
    entries_may_be_split: bool,
    /// The number of entries that the cluster accepted.
    accepted: u64,
    /// References of rejected rows, still to be sent so that the import does not remove their stored entries.
    kept: Vec<String>,
    /// Rejections and warnings for stderr; bounded.
    pub messages: Vec<String>,
    /// Why the file was not read to its end.
    pub error: Option<ImportError>,
    /// Why the node held back changes that would weaken stored entries.
    pub held: Option<String>,
    /// Why the file seems to lack entries.
    incomplete: Option<String>,
    /// Whether the only sign of missing entries is the lack of a final line break.
    pub lacks_only_line_end: bool,
    /// The batches of a preview, kept so that the import can send them again. None if there were too many to keep.
    recording: Option<Recording>,
}

impl Pass {
    /// Sends all that can be read, and waits until it is acknowledged.
    pub async fn over<C: Content, D: Destination<C::Sent>>(
        mut reader: Reader<C>,
        to: &mut D,
        mut progress: Meter<'_>,
        settings: &Manner,
        checks: Checks,
    ) -> Result<Self, CliError> {
        let summary = Summary { source: settings.source.clone(), ..Summary::default() };
        let mut pass =
            Self { summary, file: reader.place().0, remove_missing: settings.remove_missing, ..Self::default() };
        pass.entries_may_be_split = !matches!(reader.format(), Format::Csv | Format::Ndjson);
        pass.recording = D::IS_PREVIEW.then(Recording::default);
        let mut order = SlotOrder::<C::Sent>::new(C::source_of_ids(&settings.source));
        let (pieces, mut received) = mpsc::channel(8);
        let reading = tokio::task::spawn_blocking(move || (batches::read_from(&mut reader, &pieces), reader));
        while let Some(piece) = received.recv().await {
            match piece {
                Piece::Rejected(rejection) => pass.reject(rejection),
                Piece::Warned { file, row, reference, text } => {
                    pass.warn(&format!("{file}:{row}: {text} (entry {reference})"))
                }
                Piece::Batch { entries, bytes_read } => {
                    for entries in order.add(entries) {
                        pass.send(to, entries, bytes_read).await?;
                    }
                    progress(bytes_read, format!("{} entries, {} rejected", pass.accepted, pass.summary.rejected));
                }
            }
            pass.keep(to, IMPORT_BATCH_MAX).await?;
        }
        let (read, reader) = reading.await.map_err(|error| CliError::Failed(format!("reader stopped: {error}")))?;
        let bytes_read = reader.bytes_read();
        while let Some(entries) = order.next_batch() {
            pass.send(to, entries, bytes_read).await?;
            progress(bytes_read, format!("{} entries, {} rejected", pass.accepted, pass.summary.rejected));
        }
        pass.drain(to).await?;
        pass.keep(to, 1).await?;
        pass.drain(to).await?;

        let findings = reader.findings();
        pass.lacks_only_line_end = findings.lacks_only_line_end() && !checks.assume_complete;
        findings.warnings.iter().for_each(|text| pass.warn(text));
        pass.summary.warnings += findings.warning_count.saturating_sub(findings.warnings.len() as u64);
        (pass.summary.read, pass.summary.columns, pass.summary.notes) =
            (reader.entries_read(), findings.columns, findings.warnings);
        (pass.error, pass.incomplete) = (read.err(), findings.incomplete.filter(|_| !checks.assume_complete));
        Ok(pass)
    }

    /// Makes a missing last line break a warning. Only for an import that removes nothing.
    pub fn allow_missing_line_end(&mut self) {
        if self.lacks_only_line_end
            && let Some(reason) = self.incomplete.take()
        {
            self.warn(&reason);
            self.summary.notes.push(reason);
        }
    }

    /// The batches of a preview, if they are the whole file.
    pub fn take_recording(&mut self) -> Option<Recording> {
        let is_whole = self.error.is_none() && self.summary.rejected == 0;
        self.recording.take().filter(|_| is_whole)
    }

    /// Imports the batches that this preview recorded. The preview's warnings and other findings about the file are
    /// kept.
    pub async fn replay<E: Entry + Default>(
        mut self,
        recorded: Recording,
        to: &mut ImportSession<E>,
        mut progress: Meter<'_>,
    ) -> Result<Self, CliError> {
        self.accepted = 0;
        for (batch, position) in recorded.batches {
            let entries = recording::entries::<E>(&batch)
                .map_err(|error| CliError::Failed(format!("cannot decode a previewed batch: {error}")))?;
            if let Some(done) = to.send(entries).await? {
                self.take(done);
            }
            progress(position, format!("{} entries, {} rejected", self.accepted, self.summary.rejected));
        }
        self.drain::<E>(to).await?;
        self.keep::<E>(to, 1).await?;
        self.drain::<E>(to).await?;
        Ok(self)
    }

    /// Whether to finish the import. For a whole list, that removes the entries that it did not name.
    pub fn ends(&self, settings: &Manner) -> bool {
        let is_whole = self.error.is_none() && self.incomplete.is_none() && self.accepted > 0;
        is_whole && (settings.partial || self.summary.rejected == 0 || self.remove_missing)
    }

    /// Why the command fails although the file was read to its end.
    pub fn failure(&self, checks: Checks) -> Option<CliError> {
        let (file, rejected) = (&self.file, self.summary.rejected);
        Some(CliError::Failed(match &self.incomplete {
            _ if self.accepted == 0 => format!("{file}: no row could be read; nothing was removed"),
            Some(reason) => format!("{reason}; nothing was removed. If the file is complete, add --assume-complete"),
            None if checks.strict && rejected > 0 => format!("{file}: {rejected} rows were rejected (--strict)"),
            None => return None,
        }))
    }

    /// Adds an acknowledged batch's counts and rejections to the summary.
    fn take<E: Entry>(&mut self, done: Acknowledged<E>) {
        let Acknowledged { entries, progress: step } = done;
        let (mut held, rejected): (Vec<_>, Vec<_>) = step.rejected.into_iter().partition(|it| it.field == HELD_FIELD);
        self.held = held.pop().map(|it| it.reason).or(self.held.take());
        self.accepted += entries.len().saturating_sub(rejected.len()) as u64;
        self.summary.created += step.created;
        self.summary.updated += step.updated;
        self.summary.unchanged += step.unchanged;
        for v1::ImportRejection { row, field, reason } in rejected {
            let reference = entries.iter().find(|entry| entry.row() == row).map(|entry| entry.reference().to_string());
            let column = (!field.is_empty()).then_some(field);
            self.reject(Rejection { file: self.file.clone(), row, column, reason, reference });
        }
    }

    fn reject(&mut self, rejection: Rejection) {
        self.summary.rejected += 1;
        match &rejection.reference {
            Some(reference) if self.remove_missing => {
                self.kept.push(reference.clone());
                let part_ids = further_ids(reference).filter(|_| self.entries_may_be_split);
                self.kept.extend(part_ids.map(|id| reference_of(&id)));
            }
            Some(_) => {}
            None => self.summary.without_reference += 1,
        }
        let shown = REJECTIONS_SHOWN_MAX as u64;
        if self.summary.rejected <= shown {
            self.messages.push(line(&rejection));
            self.summary.rejections.push(rejection);
        } else if self.summary.rejected == shown + 1 {
            self.messages.push(format!("more than {shown} rows are rejected; the others are counted"));
        }
    }

    /// Counts a warning, and prints it unless the limit is reached.
    fn warn(&mut self, text: &str) {
        self.summary.warnings += 1;
        let shown = REJECTIONS_SHOWN_MAX as u64;
        if self.summary.warnings <= shown {
            self.messages.push(format!("{WARNING}{text}"));
        } else if self.summary.warnings == shown + 1 {
            self.messages.push(format!("more than {shown} warnings; the others are counted"));
        }
    }

    /// Sends a batch, and records it if this is a preview.
    async fn send<E: Entry>(
        &mut self,
        to: &mut impl Destination<E>,
        entries: Vec<E>,
        bytes_read: u64,
    ) -> Result<(), CliError> {
        self.recording = self.recording.take().and_then(|it| it.with(&entries, bytes_read));
        if let Some(done) = to.put(Batch { entries, kept: Vec::new() }).await? {
            self.take(done);
        }
        Ok(())
    }

    /// Sends the references to keep, while at least `minimum` are waiting.
    async fn keep<E: Entry>(&mut self, to: &mut impl Destination<E>, minimum: usize) -> Result<(), CliError> {
        while self.kept.len() >= minimum {
            let kept = self.kept.drain(..self.kept.len().min(IMPORT_BATCH_MAX)).collect();
            if let Some(done) = to.put(Batch { entries: Vec::new(), kept }).await? {
                self.take(done);
            }
        }
        Ok(())
    }

    async fn drain<E: Entry>(&mut self, to: &mut impl Destination<E>) -> Result<(), CliError> {
        while let Some(done) = to.outstanding().await? {
            self.take(done);
        }
        Ok(())
    }
}

/// `file:row: column: reason`.
fn line(rejection: &Rejection) -> String {
    let Rejection { file, row, column, reason, reference } = rejection;
    let column = column.as_ref().map(|column| format!("{column}: ")).unwrap_or_default();
    let entry = reference.as_ref().map(|reference| format!(" (entry {reference})")).unwrap_or_default();
    format!("{file}:{row}: {column}{reason}{entry}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn import(remove_missing: bool) -> Pass {
        Pass { file: "l.csv".into(), remove_missing, ..Pass::default() }
    }

    #[test]
    fn references_of_rejected_rows_are_kept_and_missing_ones_are_reported() {
        let mut import = import(true);
        for reference in [Some("a".to_string()), None] {
            let rejection = Rejection { file: "l.csv".into(), row: 2, column: None, reason: "x".into(), reference };
            import.reject(rejection);
        }
        let entry = v1::ImportEntry { row: 7, source_ref: "b".into(), lookout: None };
        let rejected = vec![v1::ImportRejection { row: 7, field: "names".into(), reason: "y".into() }];
        let done = v1::ImportProgress { rejected, ..v1::ImportProgress::default() };
        import.take(client::Acknowledged { entries: vec![entry], progress: done });
        assert_eq!(import.kept, ["a", "b"]);
        assert_eq!(line(&import.summary.rejections[2]), "l.csv:7: names: y (entry b)");
        let text = import.summary.to_text();
        assert!(text.ends_with(
            "3 rejected (1 of them without a readable reference: their existing records could not be kept)"
        ));
    }

    #[test]
    fn only_a_missing_line_end_is_excused() {
        for lacks_only_line_end in [true, false] {
            let mut pass = Pass { accepted: 1, incomplete: Some("cut".into()), lacks_only_line_end, ..import(false) };
            pass.allow_missing_line_end();
            assert_eq!(pass.failure(Checks::default()).is_none(), lacks_only_line_end);
        }
    }

    #[test]
    fn a_rejected_entry_keeps_all_the_lookouts_it_was_split_into() {
        let mut import = Pass { entries_may_be_split: true, ..import(true) };
        let reference = Some("a".to_string());
        import.reject(Rejection { file: "l.xml".into(), row: 2, column: None, reason: "x".into(), reference });
        assert_eq!(import.kept[..3], ["a", "a~2", "a~3"]);
    }

    #[test]
    fn rejections_say_where_and_why_and_only_the_first_are_shown() {
        let mut import = import(false);
        for row in 1..=REJECTIONS_SHOWN_MAX as u64 + 5 {
            let (column, reference) = (Some("dob".to_string()), Some("7".to_string()));
            let rejection = Rejection { file: "l.csv".into(), row, column, reason: "month 13".into(), reference };
            import.reject(rejection);
        }
        assert_eq!(line(&import.summary.rejections[1]), "l.csv:2: dob: month 13 (entry 7)");
        assert_eq!(import.summary.rejections.len(), REJECTIONS_SHOWN_MAX);
        assert_eq!(import.summary.rejected, REJECTIONS_SHOWN_MAX as u64 + 5);
    }
}
