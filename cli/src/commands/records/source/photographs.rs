//! Makes the photographs of a source's lookouts equal to the pictures of their notices.
//!
//! A photograph's caption has its picture's id, so no picture is downloaded twice. Looking at a lookout's images is an
//! audited view, so the lookouts are divided into groups, and a group is skipped while the digest of its pictures is
//! the one that the last refresh recorded.

use std::collections::BTreeMap;

use channel::paced::Paced;
use cli_base::output::note;
use client::{Client, ClientError, ErrorKind, v1};
use lists::interpol::{Album, Picture};
use model::base::ids::{RecordId, to_hex};
use model::base::limits::IMAGE_BYTES_MAX;
use model::records::source::TEXT_BYTES_MAX;
use serde::Serialize;
use sha2::{Digest, Sha256};

const CAPTION: &str = "INTERPOL picture ";
const DIGEST_CHARS: usize = 8;
/// As many as fit in a cache validator.
const GROUPS: usize = TEXT_BYTES_MAX / DIGEST_CHARS;
const FAILURES_SHOWN_MAX: u64 = 20;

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
    /// Returns the digests of the groups that are now up to date. `known` is the result of the last refresh.
    pub(super) async fn update(&mut self, albums: &[Album], known: &str) -> String {
        let mut digests = vec!["-".repeat(DIGEST_CHARS); GROUPS];
        let stop = self.update_groups(albums, known, &mut digests).await.err();
        self.counts.stopped = stop.map(|stop| stop.to_string());
        digests.concat()
    }

    async fn update_groups(
        &mut self,
        albums: &[Album],
        known: &str,
        digests: &mut [String],
    ) -> Result<(), ClientError> {
        let mut groups: BTreeMap<usize, Vec<&Album>> = BTreeMap::new();
        for album in albums {
            groups.entry(usize::from(Sha256::digest(&album.reference)[0]) % GROUPS).or_default().push(album);
        }
        for (at, group) in groups {
            let (digest, failed) = (digest(&group), self.counts.failed);
            if known.get(at * DIGEST_CHARS..(at + 1) * DIGEST_CHARS) != Some(digest.as_str()) {
                for Album { reference, pictures } in group {
                    match pictures {
                        Ok(pictures) => self.update_lookout(reference, pictures).await?,
                        Err(gap) => self.fail(reference, &gap.to_string()),
                    }
                }
            }
            if self.counts.failed == failed {
                digests[at] = digest;
            }
        }
        Ok(())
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
