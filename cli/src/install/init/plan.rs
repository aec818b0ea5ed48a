//! From the options to the content of `portcullis.toml`.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use model::cluster::feature::Feature;
use model::cluster::level::Level;

use super::Options;
use crate::install::config::{Config, Kind, Section, absolute};
use crate::install::folder::{ADMINS, CONTEXT, Folder, REVOKED, ROOT_KEY};
use crate::install::keys::{RENEW_FROM, RUN_AS};
use crate::install::ports::Ports;
use crate::install::sections;

pub(super) const NODE_ID: u64 = 1;

/// A checked configuration, with what the later steps need to know of it.
pub(super) struct Plan {
    pub(super) options: Options,
    pub(super) folder: Folder,
    pub(super) config: Config,
    /// The node's address.
    pub(super) node: String,
    pub(super) level: Level,
}

impl Plan {
    pub(super) fn new(options: &Options, folder: Folder) -> Result<Self, CliError> {
        let host = options.host();
        let ports = match options.ports {
            Some(ports) => ports,
            None => Ports::free(host)?[0],
        };
        let node = with_settings(options, node(options, &ports)?);
        let listen = node.text("listen").unwrap_or_default();
        let level = node.text("feature-level").and_then(|text| text.parse().ok()).map_or(Level::NEWEST, Level);
        if options.controls && !level.has(Feature::Proposals) {
            return Err(CliError::flag(
                "--controls",
                format!("`on` needs feature level {}", Feature::Proposals.level()),
            ));
        }
        if options.is_screening() && !level.has(Feature::ScreeningProfile) {
            return Err(CliError::flag(
                "--profile",
                format!("`screening` needs feature level {}", Feature::ScreeningProfile.level()),
            ));
        }
        let is_wanted = |kind: Kind| {
            let is_possible = match kind {
                Kind::Authority => options.certificates.is_none() && level.has(Feature::JoinTokens),
                Kind::Portal => level.has(Feature::Portal),
                Kind::Gateway => level.has(Feature::Interfaces) && !options.is_screening(),
                Kind::Refresh => level.has(Feature::Sources),
                Kind::Node => true,
                Kind::Mail => false,
            };
            is_possible && !options.without.contains(&kind)
        };
        if let Some((kind, key, _)) = options.settings.iter().find(|(kind, ..)| !is_wanted(*kind)) {
            let name = kind.name();
            return Err(CliError::flag("--set", format!("{name}.{key}: this installation has no [{name}]")));
        }
        let authority = authority(options, &node, &ports)?;
        let renew_from = authority.text("listen").filter(|_| is_wanted(Kind::Authority));
        let has_crl = options.certificates.as_ref().is_none_or(|dir| dir.join(REVOKED).exists());
        let mut portal = sections::portal(&listen, host, &ports);
        if options.is_screening() {
            portal.set("screening-agency", options.agency.as_str());
        }
        let others = [portal, sections::gateway(&listen, &ports), sections::refresh()];
        let mut all = Vec::new();
        for mut section in [node, authority].into_iter().chain(others).filter(|section| is_wanted(section.kind)) {
            section.settings.retain(|setting| has_crl || setting.key != "tls-crl");
            if let Some(from) = renew_from.as_deref().filter(|_| section.kind != Kind::Authority) {
                section.set(RENEW_FROM, from);
            }
            all.push(with_settings(options, section));
        }
        let context = options.administrators.first().map(|first| Path::new(ADMINS).join(&first.user).join(CONTEXT));
        let config = Config { dir: folder.0.clone(), context, sections: all }.checked()?;
        Ok(Self { options: options.clone(), folder, config, node: listen, level })
    }

    /// The path that a required key names.
    pub(super) fn path(&self, kind: Kind, key: &str) -> PathBuf {
        self.config.path(kind, key).unwrap_or_default()
    }

    pub(super) fn has(&self, kind: Kind) -> bool {
        self.config.section(kind).is_some()
    }

    pub(super) fn small_team(&self) -> bool {
        self.options.small_team && self.level.has(Feature::SmallTeams)
    }
}

fn with_settings(options: &Options, mut section: Section) -> Section {
    let section_kind = section.kind;
    for (_, key, value) in options.settings.iter().filter(|(kind, ..)| *kind == section_kind) {
        section.set(key, value.clone());
    }
    section
}

fn node(options: &Options, ports: &Ports) -> Result<Section, CliError> {
    let mut node = sections::node(NODE_ID, options.host(), ports);
    if let Some(shared) = &options.backup {
        node.set("backup-dir", sections::backup_place(shared, NODE_ID)?);
    }
    for (key, given) in [("archive", &options.archive), ("archive-copy", &options.archive_copy)] {
        if let Some(given) = given {
            node.set(key, sections::place(given)?);
        }
    }
    if let Some(socket) = &options.key_service {
        node.set("key-service", absolute(socket)?.display().to_string());
    }
    if options.level < Level::NEWEST {
        node.set("feature-level", u64::from(options.level.0));
    }
    Ok(node)
}

fn authority(options: &Options, node: &Section, ports: &Ports) -> Result<Section, CliError> {
    let dir = Kind::Authority.name();
    let mut authority = sections::authority(Vec::from_iter(node.text("listen")), options.host(), ports);
    if let Some(shared) = &options.backup {
        authority.set("backup-place", sections::place(shared)?);
    }
    let mut authority = with_settings(options, authority);
    // The authority gives the root key to new nodes. It may run as another OS user, who cannot read the node's copy.
    if authority.text(RUN_AS).is_some_and(|user| Some(user) != node.text(RUN_AS)) {
        authority.set("root-key", format!("{dir}/{ROOT_KEY}"));
    }
    Ok(authority)
}
