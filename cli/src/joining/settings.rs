//! What a new node inherits from an existing one: the root key file, and the settings that must agree on all nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::replace_secret;
use serde::{Deserialize, Serialize};

use crate::install::config::{Config, FILE, Kind, Section};
use crate::install::folder::ROOT_KEY;
use crate::pki::requests::text_of;

const NUMBERS: [&str; 11] = [
    "heartbeat-ms",
    "election-timeout-ms",
    "repair-after-seconds",
    "split-above-mib",
    "journal-mib",
    "island-hours",
    "rate-factor",
    "witness-every",
    "backup-hours",
    "backup-log-seconds",
    "backup-keep",
];
const TEXTS: [&str; 2] = ["region", "card-policy"];
/// Settings whose path is passed on unchanged, so it must be the same on every machine.
const PLACES: [&str; 4] = ["key-service", "archive", "archive-copy", "witness-ca"];
/// Settings whose file is copied into the new node's folder, and named after the setting.
const FILES: [&str; 2] = ["witnesses", PROVIDERS];
const PROVIDERS: &str = "oidc-providers";
/// The names given to copies of the CA file and the accounts files that the OIDC providers file refers to. Each
/// accounts file's name ends in the number of its provider.
const PROVIDERS_CA: &str = "oidc-ca";
const PROVIDER_ACCOUNTS: &str = "oidc-accounts-";

/// Where the authority finds the root key and settings that new nodes inherit. They are read at each join, so an edit
/// or a new root key needs no restart.
pub(crate) struct Source {
    /// A configuration file with a `[node]` section.
    pub(crate) config: PathBuf,
    /// The root key file. If None, the `key-file` of that `[node]` section is used.
    pub(crate) root_key: Option<PathBuf>,
    pub(crate) backup_place: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Inherited {
    /// The unchanged content of the root key file, so a key that a key service protects stays wrapped.
    root_key: String,
    /// The place under which each core node has its own backups.
    pub(super) backup_place: Option<String>,
    numbers: BTreeMap<String, u64>,
    texts: BTreeMap<String, Vec<String>>,
    files: BTreeMap<String, String>,
}

impl Source {
    /// The authority's own installation, whose other sections joiners can get. An authority that reads only a copy of a
    /// node's settings was separated from the nodes on purpose, and has none.
    pub(super) fn installation(&self) -> Result<Option<Config>, CliError> {
        self.config.ends_with(FILE).then(|| Config::read(&self.config)).transpose()
    }

    pub(super) fn read(&self) -> Result<Inherited, CliError> {
        let config = Config::read(&self.config)?;
        let (Some(node), Some(key_file)) = (config.section(Kind::Node), config.path(Kind::Node, "key-file")) else {
            let remedy = "name a copy of a node's portcullis.toml";
            return Err(CliError::flag(
                "--node-settings",
                format!("{} has no [node]: {remedy}", self.config.display()),
            ));
        };
        let root_key = text_of(self.root_key.as_ref().unwrap_or(&key_file))?;
        let mut inherited = Inherited { root_key, backup_place: self.backup_place.clone(), ..Inherited::default() };
        for key in NUMBERS {
            inherited
                .numbers
                .extend(node.text(key).and_then(|text| Some((key.to_string(), text.parse::<u64>().ok()?))));
        }
        for key in TEXTS.into_iter().filter(|key| node.text(key).is_some()) {
            inherited.texts.insert(key.to_string(), node.texts(key));
        }
        for key in PLACES {
            let place = config.path(Kind::Node, key);
            inherited.texts.extend(place.map(|place| (key.to_string(), vec![place.display().to_string()])));
        }
        for key in FILES {
            if let Some(path) = config.path(Kind::Node, key) {
                inherited.files.insert(key.to_string(), text_of(&path)?);
            }
        }
        if let Some(path) = config.path(Kind::Node, PROVIDERS) {
            inherited.add_provider_files(&path)?;
        }
        Ok(inherited)
    }
}

fn is_provider_file(name: &str) -> bool {
    name == PROVIDERS_CA || name.strip_prefix(PROVIDER_ACCOUNTS).is_some_and(|number| number.parse::<u32>().is_ok())
}

impl Inherited {
    /// Adds the CAs and accounts files of a providers file, and makes its copy name them. Secrets stay with the portal.
    fn add_provider_files(&mut self, path: &Path) -> Result<(), CliError> {
        let parsed = serde_json::from_str(text_of(path)?.trim_start_matches('\u{feff}'));
        let mut file: serde_json::Value =
            parsed.map_err(|error| CliError::Failed(format!("{}: {error}", path.display())))?;
        let count = file["providers"].as_array().map_or(0, Vec::len);
        let accounts =
            (0..count).map(|at| (format!("/providers/{at}/accounts_file"), format!("{PROVIDER_ACCOUNTS}{}", at + 1)));
        for (key, name) in accounts.chain([("/ca_file".to_string(), PROVIDERS_CA.to_string())]) {
            if let Some(serde_json::Value::String(given)) = file.pointer_mut(&key) {
                let text = text_of(&path.parent().unwrap_or(Path::new("")).join(given.as_str()))?;
                self.files.insert(name.clone(), text);
                *given = name;
            }
        }
        self.files.insert(PROVIDERS.to_string(), format!("{file:#}\n"));
        Ok(())
    }

    /// Writes the files into the node's folder, and sets the keys of its section.
    pub(super) fn apply(&self, dir: &Path, node: &mut Section) -> Result<(), CliError> {
        let check = |key: &str, known: &[&str]| match known.contains(&key) {
            true => Ok(()),
            false => Err(CliError::Failed(format!("the cluster has the setting `{key}`; upgrade this machine first"))),
        };
        replace_secret(&dir.join(ROOT_KEY), self.root_key.as_bytes())?;
        for (key, number) in &self.numbers {
            check(key, &NUMBERS)?;
            if !key.starts_with("backup-") || node.text("backup-dir").is_some() {
                node.set(key, *number);
            }
        }
        for (key, texts) in &self.texts {
            check(key, &[&TEXTS[..], &PLACES[..]].concat())?;
            match &texts[..] {
                [text] => node.set(key, text.as_str()),
                _ => node.set(key, texts.clone()),
            }
        }
        for (key, text) in &self.files {
            if !is_provider_file(key) {
                check(key, &FILES)?;
                node.set(key, format!("{}/{key}", Kind::Node.name()));
            }
            replace_secret(&dir.join(key), text.as_bytes())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_node_gets_the_accounts_of_single_sign_on_and_not_its_secret() {
        let (old, new) = (tempfile::tempdir().expect("directory"), tempfile::tempdir().expect("directory"));
        let providers = r#"{"providers": [{"name": "SSO", "issuer": "https://id.example", "client_id": "portal",
            "agency": "CBP", "acr": [], "accounts_file": "people", "client_secret_file": "secret"}]}"#;
        for (name, content) in [("sso.json", providers), ("people", "1f lee"), ("secret", "hidden")] {
            std::fs::write(old.path().join(name), content).expect("writes");
        }
        let mut inherited = Inherited::default();
        inherited.add_provider_files(&old.path().join("sso.json")).expect("reads");
        assert!(inherited.files.values().all(|text| !text.contains("hidden")));
        inherited.apply(new.path(), &mut Section::new(Kind::Node)).expect("applies");
        let copy = channel::oidc::Providers::read(&new.path().join(PROVIDERS)).expect("is accepted");
        assert_eq!(copy.named("SSO").expect("listed").2.account("1f"), Ok(Some("lee".to_string())));
    }

    #[test]
    fn a_new_node_inherits_shared_settings_but_no_machine_specific_ones() {
        let (old, new) = (tempfile::tempdir().expect("directory"), tempfile::tempdir().expect("directory"));
        let text = "[node]\nnode-id = 1\nlisten = 'a:1'\nhttp = 'a:2'\ndata-dir = 'data'\nkey-file = 'kept'\nzone = 'a'\n\
                    heartbeat-ms = 100\nbackup-keep = 9\nkey-service = '/run/kms'\narchive = 's3://b/p'\nwitnesses = 'w'\n\
                    card-policy = ['1.2', '1.3']\n";
        for (name, content) in [("portcullis.toml", text), ("kept", "{\"ciphertext\":\"00\"}"), ("w", "witness")] {
            std::fs::write(old.path().join(name), content).expect("writes");
        }
        let source = Source { config: old.path().join("portcullis.toml"), root_key: None, backup_place: None };
        let (mut inherited, mut node) = (source.read().expect("reads"), Section::new(Kind::Node));
        inherited.apply(new.path(), &mut node).expect("applies");

        let keys = ["heartbeat-ms", "key-service", "archive", "witnesses", "card-policy", "zone", "backup-keep"];
        let expected = ["100", "/run/kms", "s3://b/p", "node/witnesses", "1.2 1.3", "", ""];
        assert_eq!(keys.map(|key| node.texts(key).join(" ")), expected);
        assert_eq!(text_of(&new.path().join(ROOT_KEY)).expect("reads"), "{\"ciphertext\":\"00\"}");

        inherited.files.insert("../elsewhere".into(), String::new());
        assert!(inherited.apply(new.path(), &mut node).is_err());
    }
}
