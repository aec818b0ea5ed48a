//! Makes the photographs of a source's lookouts equal to the pictures of their notices.
//!
//! A photograph's caption has its picture's id, so no picture is downloaded twice. Looking at a lookout's images is an
//! audited view, so the lookouts are divided into groups, and a group is skipped while the digest of its pictures is
//! the one that the last refresh recorded.
//!
//! Asking for a missing or hidden lookout earns denial points. A group that has one is therefore recorded as `?`, the
//! number of its lookouts that were handled, and a shorter digest, and the next refresh continues from there.

use std::collections::BTreeMap;

use channel::paced::Paced;
use cli_base::output::note;
use client::{Client, ClientError, ErrorKind, v1};
use lists::interpol::{Album, Picture};
use model::access::denial::Denial;
use model::base::ids::{RecordId, to_hex};
use model::base::limits::IMAGE_BYTES_MAX;
use model::records::source::TEXT_BYTES_MAX;
use serde::Serialize;
use sha2::{Digest, Sha256};

/// The node accepts no other start of a caption from an importer (decision 166).
const CAPTION: &str = "INTERPOL picture ";
const DIGEST_CHARS: usize = 8;
/// As many as fit in a cache validator.
const GROUPS: usize = TEXT_BYTES_MAX / DIGEST_CHARS;
const FAILURES_SHOWN_MAX: u64 = 20;
/// The most missing or hidden lookouts that one command asks for. Each earns up to two denial points, and five suspend
/// the account.
const MISSES_MAX: u32 = 2;

/// What a refresh did with photographs.
#[derive(Debug, Default, Serialize)]
pub(super) struct Photographs {
    attached: u64,
    detached: u64,
    failed: u64,
    /// Why the others were not looked at.
    #[serde(skip_serializing_if = "Option::is_none")]
    stopped: Option<String>,
}

/// The photographs of one source.
pub(super) struct Gallery<'a> {
    pub client: Client,
    pub server: Paced,
    pub source: &'a str,
    pub counts: Photographs,
}

impl Photographs {
    pub(super) fn to_text(&self) -> String {
        let Self { attached, detached, failed, stopped } = self;
        let stopped = stopped.as_ref().map(|cause| format!("; stopped: {cause}")).unwrap_or_default();
        format!("photographs: {attached} attached, {detached} detached, {failed} failed{stopped}")
    }
}

impl Gallery<'_> {
    /// Returns what the next refresh needs as `known`. `misses` counts the missing lookouts of all sources.
    pub(super) async fn update(&mut self, albums: &[Album], known: &str, misses: &mut u32) -> String {
        let (digests, stopped) = update_all(self, albums, known, misses).await;
        self.counts.stopped = stopped;
        digests
    }
}

/// The lookouts whose photographs are updated.
trait Lookouts {
    async fn update_lookout(&mut self, reference: &str, pictures: &[Picture]) -> Result<(), ClientError>;
    /// Counts and reports a failure.
    fn fail(&mut self, reference: &str, cause: &str);
    fn failed(&self) -> u64;
}

/// Returns the groups' digests, and the reason if it stopped early.
async fn update_all(
    lookouts: &mut impl Lookouts,
    albums: &[Album],
    known: &str,
    misses: &mut u32,
) -> (String, Option<String>) {
    let mut groups: BTreeMap<usize, Vec<&Album>> = BTreeMap::new();
    for album in albums {
        groups.entry(usize::from(Sha256::digest(&album.reference)[0]) % GROUPS).or_default().push(album);
    }
    let recorded =
        |at: usize| known.get(at * DIGEST_CHARS..(at + 1) * DIGEST_CHARS).filter(|_| groups.contains_key(&at));
    let mut digests = Vec::from_iter((0..GROUPS).map(|at| recorded(at).map_or_else(no_digest, String::from)));
    for (at, group) in groups {
        if let Err(cause) = update_group(lookouts, &group, &mut digests[at], misses).await {
            return (digests.concat(), Some(cause));
        }
    }
    (digests.concat(), None)
}

/// Updates a group and its recorded digest. An error ends the work on all groups.
async fn update_group(
    lookouts: &mut impl Lookouts,
    group: &[&Album],
    recorded: &mut String,
    misses: &mut u32,
) -> Result<(), String> {
    let (digest, failed) = (digest(group), lookouts.failed());
    if *recorded == digest {
        return Ok(());
    }
    let short = &digest[..DIGEST_CHARS / 2];
    let handled = recorded.strip_prefix('?').and_then(|rest| rest.strip_suffix(short));
    let handled = handled.and_then(|count| usize::from_str_radix(count, 16).ok());
    let mut has_miss = handled.is_some();
    match group.first().filter(|_| has_miss) {
        Some(first) => lookouts.fail(
            &first.reference,
            "an earlier refresh found a lookout in this entry's group missing or hidden; --force tries it again",
        ),
        None => *recorded = no_digest(),
    }
    for (at, Album { reference, pictures }) in group.iter().enumerate().skip(handled.unwrap_or(0)) {
        if *misses >= MISSES_MAX {
            return Err(format!(
                "{MISSES_MAX} lookouts are missing or hidden, and another could suspend the account; wait 15 minutes \
                 before the next refresh"
            ));
        }
        match pictures {
            Ok(pictures) => match lookouts.update_lookout(reference, pictures).await {
                Ok(()) => {}
                Err(error) if is_miss(&error) => {
                    *misses += 1;
                    has_miss = true;
                    lookouts.fail(reference, &format!("the lookout is missing or hidden: {error}"));
                }
                Err(error) => return Err(error.to_string()),
            },
            Err(gap) => lookouts.fail(reference, &gap.to_string()),
        }
        if has_miss {
            *recorded = format!("?{:03x}{short}", (at + 1).min(0xfff));
        }
    }
    if lookouts.failed() == failed {
        *recorded = digest;
    }
    Ok(())
}

fn no_digest() -> String {
    "-".repeat(DIGEST_CHARS)
}

/// Whether a lookout is missing or hidden. A caller who has only `list-import` is told that a function is lacking.
fn is_miss(error: &ClientError) -> bool {
    error.kind == ErrorKind::NotFound || error.code == Denial::Function.code()
}

impl Lookouts for Gallery<'_> {
    fn failed(&self) -> u64 {
        self.counts.failed
    }

    async fn update_lookout(&mut self, reference: &str, pictures: &[Picture]) -> Result<(), ClientError> {
        let record = RecordId::of_source(self.source, reference).to_string();
        let mut images = self.client.list_images(v1::ListImagesRequest { record: record.clone() }).await?.images;
        images.retain(|image| image.state == "active" && image.caption.starts_with(CAPTION));
        let caption = |picture: &Picture| format!("{CAPTION}{}", picture.id);
        let withdrawn =
            Vec::from_iter(images.iter().filter(|it| pictures.iter().all(|new| caption(new) != it.caption)));
        let added = Vec::from_iter(pictures.iter().filter(|it| images.iter().all(|old| old.caption != caption(it))));
        // Detach first: a new picture with the bytes of a withdrawn one is the same image.
        for image in withdrawn {
            let (record, image) = (record.clone(), image.id.clone());
            match self.client.detach_image(v1::DetachImageRequest { request_id: String::new(), record, image }).await {
                Ok(_) => self.counts.detached += 1,
                // A legal hold keeps it.
                Err(error) if error.kind == ErrorKind::Refused && !error.counts_against_account() => {
                    self.fail(reference, &error.text)
                }
                Err(error) => return Err(error),
            }
        }
        for picture in added {
            let content = match tokio::task::block_in_place(|| self.server.get(&picture.url, IMAGE_BYTES_MAX as u64)) {
                Ok(content) => content,
                Err(error) => {
                    self.fail(reference, &error.to_string());
                    continue;
                }
            };
            let (record, caption) = (record.clone(), caption(picture));
            let request = v1::AttachImageRequest { request_id: String::new(), record, caption, content };
            match self.client.attach_image(request).await {
                Ok(_) => self.counts.attached += 1,
                Err(error) if error.kind == ErrorKind::Invalid => self.fail(reference, &error.text),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn fail(&mut self, reference: &str, cause: &str) {
        self.counts.failed += 1;
        if self.counts.failed <= FAILURES_SHOWN_MAX {
            note(format!("WARNING {}: photograph: {cause} (entry {reference})", self.source));
        }
    }
}

/// It differs from every recorded digest if a notice's pictures are unknown.
fn digest(group: &[&Album]) -> String {
    let mut hash = Sha256::new();
    for Album { reference, pictures } in group {
        let ids = pictures.as_ref().map(|all| Vec::from_iter(all.iter().map(|picture| picture.id.as_str())).join(" "));
        hash.update(format!("{reference} {}\n", ids.as_deref().unwrap_or("\t")));
    }
    to_hex(&hash.finalize()[..DIGEST_CHARS / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Refuses the lookouts that are `missing` with an error of this kind and code.
    struct Cluster {
        missing: Vec<String>,
        refusal: (ErrorKind, &'static str),
        asked: Vec<String>,
        failures: Vec<String>,
    }

    impl Lookouts for Cluster {
        async fn update_lookout(&mut self, reference: &str, _: &[Picture]) -> Result<(), ClientError> {
            self.asked.push(reference.into());
            if self.missing.iter().all(|it| it != reference) {
                return Ok(());
            }
            let (kind, code) = (self.refusal.0, self.refusal.1.to_string());
            Err(ClientError { kind, code, field: None, text: "no".into(), outcome_unknown: false, request_id: None })
        }

        fn fail(&mut self, reference: &str, _: &str) {
            self.failures.push(reference.into());
        }

        fn failed(&self) -> u64 {
            self.failures.len() as u64
        }
    }

    /// The first `missing` of 300 notices have no lookout.
    fn notices(missing: usize, refusal: (ErrorKind, &'static str)) -> (Vec<Album>, Cluster) {
        let album = |number: usize| Album { reference: format!("2020/{number}"), pictures: Ok(Vec::new()) };
        let missing = Vec::from_iter((0..missing).map(|number| album(number).reference));
        ((0..300).map(album).collect(), Cluster { missing, refusal, asked: Vec::new(), failures: Vec::new() })
    }

    #[tokio::test]
    async fn a_missing_lookout_is_passed_and_reported_but_not_asked_for_again() {
        for refusal in [(ErrorKind::NotFound, "no-record-available"), (ErrorKind::Refused, "FUNC")] {
            let (albums, mut cluster) = notices(1, refusal);
            let (known, stopped) = update_all(&mut cluster, &albums, "", &mut 0).await;
            assert_eq!((stopped, cluster.asked.len(), known.len()), (None, 300, GROUPS * DIGEST_CHARS));
            assert_eq!(cluster.failures, ["2020/0"]);
            assert_eq!(update_all(&mut cluster, &albums, &known, &mut 0).await, (known.clone(), None));
            assert_eq!((cluster.asked.len(), cluster.failed()), (300, 2));
        }
    }

    #[tokio::test]
    async fn a_refresh_stops_before_a_suspension_and_the_next_one_continues() {
        let (albums, mut cluster) = notices(101, (ErrorKind::Refused, "FUNC"));
        let mut known = String::new();
        for refresh in 0..=50 {
            let mut misses = 0;
            let (digests, stopped) = update_all(&mut cluster, &albums, &known, &mut misses).await;
            assert_eq!((misses, stopped.is_some()), if refresh < 50 { (2, true) } else { (1, false) });
            known = digests;
        }
        let mut all = Vec::from_iter(albums.into_iter().map(|album| album.reference));
        all.sort();
        cluster.asked.sort();
        assert_eq!(cluster.asked, all);
    }

    #[tokio::test]
    async fn any_other_refusal_stops_a_refresh_at_once() {
        let (albums, mut cluster) = notices(300, (ErrorKind::Refused, "STATION"));
        let (_, stopped) = update_all(&mut cluster, &albums, "", &mut 0).await;
        assert_eq!((stopped.as_deref(), cluster.asked.len()), (Some("no"), 1));
    }
}
