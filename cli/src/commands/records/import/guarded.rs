//! The steps of an import: preview, warnings, confirmation, the import itself, and its report.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::{Output, confirm, note};
use client::{Client, ClientError, Entry, ErrorKind, ImportSession, Previewable, v1};
use lists::{Content, Format, ImportError, ReadOptions, Reader, open_documents_with, open_with};
use model::base::error::RefusalCode;

use super::observer::{COMPARE, Observer, Terminal};
use super::pass::Pass;
use super::summary::{Change, Summary};
use super::{Checks, Guards, Manner, blocking, import_id};
use crate::context::Globals;

/// How many times a preview is attempted if its node becomes unavailable.
const PREVIEW_ATTEMPTS: u32 = 3;

/// An import of a list or a feed.
pub struct Job<'a> {
    pub observer: &'a dyn Observer,
    pub client: Client,
    pub settings: Manner,
    pub guards: Guards,
    pub options: ReadOptions,
}

/// An import or dry run that has ended.
pub struct Report {
    pub summary: Summary,
    /// Whether the source now holds what the file says.
    pub is_complete: bool,
    pub failure: Option<CliError>,
}

impl Report {
    /// Prints the summary, and then fails if the import did.
    pub fn show(self, output: Output) -> Result<(), CliError> {
        output.show(&self.summary, Summary::to_text)?;
        self.failure.map_or(Ok(()), Err)
    }
}

impl Job<'_> {
    /// Imports a list of lookouts.
    pub async fn list(&self, format: Format, path: PathBuf) -> Result<Report, CliError> {
        let begin = async |id: &str| self.client.begin_import(&self.settings.source, id).await;
        self.run(move |options| open_with(format, &path, options), begin).await
    }

    /// Imports a feed of travel documents.
    pub async fn feed(&self, path: PathBuf) -> Result<Report, CliError> {
        let begin = async |id: &str| match self.settings.partial {
            true => self.client.feed_document_changes(&self.settings.source, id).await,
            false => self.client.feed_documents(&self.settings.source, id).await,
        };
        self.run(move |options| open_documents_with(&path, options), begin).await
    }

    /// Previews the file and, unless this is a dry run, imports it. If the change is held for approval, the node
    /// applies only its additions.
    async fn run<C: Content<Sent: Previewable + Default>>(
        &self,
        open: impl Fn(&ReadOptions) -> Result<Reader<C>, ImportError> + Clone + Send + 'static,
        begin: impl AsyncFnOnce(&str) -> Result<ImportSession<C::Sent>, ClientError>,
    ) -> Result<Report, CliError> {
        let open = || {
            let (open, options) = (open.clone(), self.options.clone());
            blocking(move || open(&options))
        };
        let first = open().await?;
        let (digest, findings, bytes) = (first.digest(), first.findings(), first.bytes_total());
        let mut finish = v1::PreviewFinish {
            removes: false,
            dry_run: self.guards.dry_run,
            // Ask for the default limit on unapproved changes, except for these formats: scripts may feed small sources
            // in them, and do not expect an import to be held for approval.
            default_limit: !matches!(first.format(), Format::OfacSdn | Format::UnXml | Format::Csv | Format::Ndjson),
            fields: findings.fields,
            complete_unchanged: true,
        };
        findings.columns.iter().for_each(|columns| self.observer.note(&columns.to_string()));
        first.preview().iter().for_each(|line| self.observer.note(line));
        let guesses_references =
            first.format() == Format::Csv && !self.options.derive_refs && !finish.fields.iter().any(|it| it == "ref");
        let mut unread = Some(first);
        let mut reader = async || match unread.take() {
            Some(reader) => Ok(reader),
            None => Some(open().await?).filter(|reader| reader.digest() == digest).ok_or_else(|| {
                CliError::Failed(
                    "the file changed after its preview; nothing was imported, run the command again".into(),
                )
            }),
        };
        let id = self.id(&digest);
        let (mut attempt, mut removes_nothing) = (1, self.settings.partial);
        let (pass, preview) = loop {
            match self.preview(&id, &mut reader, &mut finish, removes_nothing).await {
                Err(CliError::Client(error)) if error.kind == ErrorKind::Unavailable && attempt < PREVIEW_ATTEMPTS => {
                    attempt += 1
                }
                // The file lacks only its final line break and seems to contain every stored entry. Preview it again as
                // a complete file, so that the node counts the removals exactly.
                Ok((Some(pass), preview))
                    if !removes_nothing && pass.lacks_only_line_end && has_all_stored_entries(&preview) =>
                {
                    removes_nothing = true
                }
                previewed => break previewed?,
            }
        };
        if removes_nothing && preview.change.as_ref().is_some_and(|change| change.removed > 0) {
            return Err(CliError::Failed(
                "the file may be cut short, and would remove entries; nothing was imported. If the file is complete, \
                 add --assume-complete"
                    .into(),
            ));
        }
        let rejected = pass.as_ref().map_or(0, |pass| pass.summary.rejected);
        if let Some(doubt) = doubtful_removal(&preview, rejected).filter(|_| guesses_references) {
            return Err(CliError::Failed(format!(
                "the file has no reference column, and {doubt}; nothing was imported. To remove the entries anyway, add \
                 --derive-refs"
            )));
        }
        // A new source has no entries to remove, so the file was not compared with it.
        removes_nothing |= pass.is_none() && has_all_stored_entries(&preview);
        let change = Change::of(&preview);
        let warnings = self.warnings(&preview, change.as_ref(), &finish.fields, C::Sent::OF_A_FEED);
        warnings.iter().for_each(|warning| self.observer.warn(warning));
        change
            .iter()
            .filter(|change| change.counts.is_large() || self.guards.dry_run)
            .for_each(|change| self.observer.note(&change.examples_text()));

        let mut report = match pass {
            Some(mut pass) if self.guards.dry_run => {
                let (counts, summary) = (preview.change.unwrap_or_default(), &mut pass.summary);
                (summary.created, summary.updated, summary.unchanged, summary.removed) =
                    (counts.created, counts.updated, counts.unchanged, counts.removed);
                self.observer.note(if preview.held.is_empty() {
                    "dry run: nothing is changed"
                } else {
                    "dry run: nothing is changed; the import would be held for approval"
                });
                report(pass, &self.settings, self.guards.checks, self.observer)?
            }
            Some(mut pass) if preview.completed => {
                pass.summary.unchanged = preview.change.unwrap_or_default().unchanged;
                report(pass, &self.settings, self.guards.checks, self.observer)?
            }
            mut pass => {
                change.iter().try_for_each(|change| self.observer.allow(&change.counts))?;
                if change.as_ref().is_some_and(|change| change.large) && !self.guards.yes && !preview.approved {
                    let notes =
                        pass.iter().flat_map(|pass| &pass.summary.notes).map(|text| format!("WARNING {text}\n"));
                    let prompt = match preview.held.is_empty() {
                        true => "Apply this change?",
                        false => "This change needs approval. Apply its additions now?",
                    };
                    confirm(&format!("{}{prompt}", notes.collect::<String>()))?;
                }
                let (settings, checks) = (&self.settings, self.guards.checks);
                let recording = pass.as_mut().and_then(Pass::take_recording);
                match pass.zip(recording) {
                    Some((pass, recording)) => {
                        let mut session = begin(&id).await?;
                        let pass =
                            pass.replay(recording, &mut session, self.observer.pass(settings.what, bytes)).await?;
                        conclude(pass, session, settings, checks, self.observer).await?
                    }
                    None => {
                        let (reader, mut session) = (reader().await?, begin(&id).await?);
                        let progress = self.observer.pass(settings.what, reader.bytes_total());
                        let mut pass = Pass::over(reader, &mut session, progress, settings, checks).await?;
                        if removes_nothing {
                            pass.allow_missing_line_end();
                        }
                        conclude(pass, session, settings, checks, self.observer).await?
                    }
                }
            }
        };
        report.summary.notes.extend(warnings);
        report.summary.change = change;
        Ok(report)
    }

    /// The import's id. It differs between a partial and a full import of the same file.
    fn id(&self, digest: &[u8; 32]) -> String {
        let Manner { source, partial, .. } = &self.settings;
        import_id(&format!("{}{source}", if *partial { "changes of " } else { "" }), digest)
    }

    /// Compares the file with its source. The result has no `Pass` if the comparison was skipped, which a dry run never
    /// does.
    async fn preview<C: Content<Sent: Previewable>>(
        &self,
        id: &str,
        reader: &mut impl AsyncFnMut() -> Result<Reader<C>, CliError>,
        finish: &mut v1::PreviewFinish,
        removes_nothing: bool,
    ) -> Result<(Option<Pass>, v1::PreviewResponse), CliError> {
        let Some(mut preview) = self.client.begin_preview::<C::Sent>(&self.settings.source, id).await? else {
            if self.guards.dry_run {
                return Err(CliError::flag("--dry-run", "the node is too old for it; upgrade the cluster"));
            }
            self.observer
                .warn("the node is too old to preview imports, so a large change or a lifted report goes unnoticed");
            return Ok((None, v1::PreviewResponse::default()));
        };
        let mut pass = match preview.is_new() && !self.guards.dry_run {
            true => None,
            false => {
                let reader = reader().await?;
                let progress = self.observer.pass(COMPARE, reader.bytes_total());
                Some(Pass::over(reader, &mut preview, progress, &self.settings, self.guards.checks).await?)
            }
        };
        pass.iter_mut().filter(|_| removes_nothing).for_each(Pass::allow_missing_line_end);
        finish.removes = !self.settings.partial && pass.as_ref().is_some_and(|pass| pass.ends(&self.settings));
        Ok((pass, preview.finish(finish.clone()).await?))
    }

    fn warnings(
        &self,
        preview: &v1::PreviewResponse,
        change: Option<&Change>,
        fields: &[String],
        is_feed: bool,
    ) -> Vec<String> {
        let mut warnings = Vec::new();
        if !preview.missing_fields.is_empty() {
            warnings.push(format!(
                "columns are missing that this source had before: {}",
                preview.missing_fields.join(", ")
            ));
        }
        if is_feed && !fields.is_empty() && !fields.iter().any(|field| field == "status") {
            warnings.push(
                "the file has no status column: all documents count as valid, except those already reported".into(),
            );
        }
        if preview.reports_kept > 0 {
            let count = preview.reports_kept;
            warnings.push(format!("an empty status would lift {count} lost, stolen or revoked reports; they are kept. Write `valid` to lift one"));
        }
        if let Some(Change { counts, .. }) = change.filter(|change| change.large) {
            let source = format!("{}{}", if is_feed { "documents:" } else { "" }, self.settings.source);
            let hint = match (counts.removed + counts.replaced, is_feed && counts.removed > 0) {
                (0, _) => "",
                (_, true) => " If the file lists only changes, use --partial.",
                (_, false) => " If this is another list, give it its own --source.",
            };
            warnings.push(format!(
                "large change to `{source}`: {counts}.{hint} `portcullis source undo {source}` reverts an import"
            ));
        }
        warnings
    }
}

/// Whether the file contains every entry that is stored for its source.
fn has_all_stored_entries(preview: &v1::PreviewResponse) -> bool {
    preview.change.as_ref().is_some_and(|change| change.before <= change.updated + change.unchanged)
}

/// Explains why the removals may be wrong for a file without references.
fn doubtful_removal(preview: &v1::PreviewResponse, rejected: u64) -> Option<&'static str> {
    let change = preview.change.as_ref().filter(|change| change.removed > 0)?;
    if change.removed > change.updated + change.unchanged {
        return Some("would remove most entries of its source (give another list its own --source)");
    }
    // A rejected row's faulty value may be part of its derived reference. The reference then matches no stored record,
    // so the row's existing entry would be removed.
    (rejected > 0).then_some("may remove the entries of its rejected rows (correct those rows)")
}

fn held(text: String) -> CliError {
    let code = RefusalCode::ImportHeld.code().to_string();
    ClientError { kind: ErrorKind::Refused, code, field: None, text, outcome_unknown: false, request_id: None }.into()
}

/// Imports without a preview, and prints the summary.
pub async fn unguarded<C: Content>(
    globals: &Globals,
    reader: Reader<C>,
    mut session: ImportSession<C::Sent>,
    settings: &Manner,
    checks: Checks,
) -> Result<(), CliError> {
    reader.findings().columns.iter().for_each(note);
    reader.preview().iter().for_each(note);
    let progress = Terminal.pass(settings.what, reader.bytes_total());
    let mut pass = Pass::over(reader, &mut session, progress, settings, checks).await?;
    if settings.partial {
        pass.allow_missing_line_end();
    }
    conclude(pass, session, settings, checks, &Terminal).await?.show(globals.output)
}

/// Finishes the import if the whole list was sent, and returns its report.
async fn conclude<E: Entry>(
    mut pass: Pass,
    mut session: ImportSession<E>,
    settings: &Manner,
    checks: Checks,
    observer: &dyn Observer,
) -> Result<Report, CliError> {
    pass.messages.drain(..).for_each(|text| observer.note(&text));
    if pass.ends(settings) {
        pass.summary.removed = session.finish().await?.removed;
    }
    if let Some(text) = pass.held.take() {
        return Err(held(text));
    }
    if session.repeated() {
        observer.warn("some batches were retried: the created, updated and removed counts may be too low");
    }
    report(pass, settings, checks, observer)
}

fn report(mut pass: Pass, settings: &Manner, checks: Checks, observer: &dyn Observer) -> Result<Report, CliError> {
    pass.messages.drain(..).for_each(|text| observer.note(&text));
    if let Some(error) = pass.error {
        let Summary { created, updated, unchanged, rejected, .. } = pass.summary;
        observer.note(&format!(
            "{created} created, {updated} updated, {unchanged} unchanged, {rejected} rejected; nothing was removed"
        ));
        return Err(error.into());
    }
    let (is_complete, failure) = (pass.ends(settings), pass.failure(checks));
    if !is_complete && failure.is_none() {
        observer.note("nothing was removed, since rows were rejected; fix them, or add --remove-missing");
    }
    pass.summary.seconds = (settings.started.elapsed().as_secs_f64() * 1000.0).round() / 1000.0;
    Ok(Report { summary: pass.summary, is_complete, failure })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_correction_may_remove_an_entry_but_another_list_or_a_rejected_row_may_not() {
        for (removed, unchanged, rejected, is_doubtful) in
            [(0, 0, 1, false), (1, 1, 0, false), (1, 0, 0, true), (3, 2, 0, true), (1, 9, 1, true)]
        {
            let mut preview = v1::PreviewResponse::default();
            let change = preview.change.get_or_insert_default();
            (change.removed, change.unchanged) = (removed, unchanged);
            assert_eq!(doubtful_removal(&preview, rejected).is_some(), is_doubtful, "{removed} {unchanged} {rejected}");
        }
    }
}
