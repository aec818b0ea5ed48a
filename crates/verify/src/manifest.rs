//! The manifest of an export directory: every file with its length and digest, and the size and root of that year's
//! log.
//!
//! A manifest has one canonical serialisation, whose digest is in `manifest.sha256` (in the format of `sha256sum -c`),
//! so no byte of any file can change undetected.

use cli_base::error::CliError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::chain::Chain;
use super::hex;

/// Name of the manifest.
pub const MANIFEST: &str = "manifest.json";
/// Name of the file with the manifest's digest.
pub const MANIFEST_DIGEST: &str = "manifest.sha256";

/// A manifest: the list of a directory's files.
pub trait Listing: Serialize + DeserializeOwned {
    /// The format that this program writes and reads.
    const FORMAT: u32;

    /// The format that the file declares.
    fn format(&self) -> u32;

    /// The canonical form.
    fn to_bytes(&self) -> Result<Vec<u8>, CliError> {
        Ok((cli_base::output::json(self)? + "\n").into_bytes())
    }

    /// Reads a manifest and checks it against its digest file; returns what is wrong.
    fn check(bytes: &[u8], digest: &[u8]) -> Result<Self, String> {
        if digest != digest_line(bytes).as_bytes() {
            return Err(format!("{MANIFEST} does not have the digest that {MANIFEST_DIGEST} states"));
        }
        let manifest: Self = serde_json::from_slice(bytes).map_err(|error| format!("{MANIFEST}: {error}"))?;
        if manifest.format() != Self::FORMAT {
            return Err(format!(
                "{MANIFEST} has format {}, but this version reads {}",
                manifest.format(),
                Self::FORMAT
            ));
        }
        if manifest.to_bytes().map_err(|error| error.to_string())? != bytes {
            return Err(format!("{MANIFEST} is not in its canonical form"));
        }
        Ok(manifest)
    }
}

/// The content of the digest file.
pub fn digest_line(bytes: &[u8]) -> String {
    format!("{}  {MANIFEST}\n", model::base::ids::to_hex(&Sha256::digest(bytes)))
}

/// The content of an export.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    pub format: u32,
    pub cluster_id: String,
    /// The audit group and year, as in the log's origin.
    pub group: String,
    /// The index of the first event; non-zero if earlier years have events.
    #[serde(default, skip_serializing_if = "begins_the_log")]
    pub first: u64,
    pub size: u64,
    pub root: String,
    /// In the order in which they were written.
    pub files: Vec<ExportedFile>,
}

fn begins_the_log(first: &u64) -> bool {
    *first == 0
}

/// A file, by its path below the directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExportedFile {
    pub name: String,
    pub bytes: u64,
    pub sha256: String,
}

impl ExportedFile {
    pub fn new(name: &str, content: &[u8]) -> Self {
        let sha256 = model::base::ids::to_hex(&Sha256::digest(content));
        Self { name: name.to_string(), bytes: content.len() as u64, sha256 }
    }
}

impl Listing for Manifest {
    const FORMAT: u32 = 2;

    fn format(&self) -> u32 {
        self.format
    }
}

impl Manifest {
    /// The manifest of an export of these leaves.
    pub fn new((cluster_id, group): (String, String), chain: &Chain, files: Vec<ExportedFile>) -> Self {
        let (first, size, root) = (chain.first(), chain.size(), hex(&chain.root()));
        Self { format: Self::FORMAT, cluster_id, group, first, size, root, files }
    }
}
