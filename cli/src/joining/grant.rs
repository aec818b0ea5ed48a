//! The authority's side of the services that a joiner gets beside its node: a portal, a list refresh and an authority.

use std::collections::BTreeMap;
use std::path::Path;

use cli_base::error::CliError;
use model::base::ids::UserId;
use model::base::time::{Entropy, UnixMillis};
use model::crypto::certificate::{Bearer, CertificateName};
use serde::{Deserialize, Serialize};

use super::token::{KEY_FILE, Service};
use crate::install::config::{Config, Kind, Section, Value};
use crate::install::init::REFRESH_USER;
use crate::install::keys::{RENEW_FROM, RUN_AS};
use crate::pki::Authority;
use crate::pki::requests::{certificates_in, key_of, text_of};

/// A file of another section that the authority hands on.
#[derive(Clone, Copy)]
pub(crate) struct SharedFile {
    pub(crate) kind: Kind,
    /// The section's key that names the file.
    pub(crate) key: &'static str,
    /// The name of the copy that an authority with an OS user of its own has in its folder.
    pub(crate) copy: &'static str,
}

pub(crate) const COPIES: [SharedFile; 2] = [COOKIE_KEY, REFRESH_CONTEXT];
const COOKIE_KEY: SharedFile = SharedFile { kind: Kind::Portal, key: "cookie-key-file", copy: "cookie.key" };
const REFRESH_CONTEXT: SharedFile = SharedFile { kind: Kind::Refresh, key: "context", copy: "refresh-context.json" };

const PORTAL_INHERITED: [&str; 2] = ["idle-lock", "screening-agency"];
/// Settings that name secrets or local files, or that are safe only where the operator has arranged for them.
const PORTAL_BY_HAND: [&str; 4] = ["oidc-providers", "audit-policy", "languages", "behind-proxy"];

/// A joiner's certificate requests, in PEM. A joiner of an earlier release sends none, and gets only a node.
#[derive(Serialize, Deserialize)]
pub(super) struct Requests {
    pub(super) portal: String,
    pub(super) refresh: String,
}

/// The services of a joiner. It has no `Debug`, because it holds keys.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Granted {
    pub(super) portal: Option<Portal>,
    pub(super) refresh: Option<Refresh>,
    /// The files of the authority's folder, by name.
    pub(super) authority: Option<BTreeMap<String, String>>,
    /// What the operator must still do, and why a service is missing.
    pub(super) warnings: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Portal {
    pub(super) certificate: String,
    pub(super) cookie_key: String,
    pub(super) settings: Vec<(String, Value)>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Refresh {
    pub(super) certificate: String,
    pub(super) caller: Caller,
    pub(super) settings: Vec<(String, Value)>,
}

/// The fields of the refresh's context that are the same on every machine.
#[derive(Serialize, Deserialize)]
pub(super) struct Caller {
    pub(super) agency: String,
    pub(super) port: String,
    pub(super) purpose: String,
    pub(super) acknowledges: Option<String>,
}

/// Gives a joiner, whose token the cluster has accepted, services of the authority's own installation.
pub(super) struct Grantor<'a> {
    pub(super) installation: &'a Config,
    /// The authority's folder.
    pub(super) dir: &'a Path,
    pub(super) authority: &'a mut Authority,
    pub(super) now: UnixMillis,
    pub(super) entropy: &'a dyn Entropy,
}

impl Grantor<'_> {
    /// `port` is the joiner's port of entry, or empty for a core node. A port gets only a portal, whatever its token
    /// allows. A service that cannot be given becomes a warning, since the token is already spent.
    pub(super) fn grant(mut self, allowed: &[Service], port: &str, requests: &Requests) -> Granted {
        let (installation, mut granted) = (self.installation, Granted::default());
        // The authority comes last, so that the copy of the ledger has the other services' certificates.
        for service in [Service::Portal, Service::Refresh, Service::Authority] {
            let is_allowed = allowed.contains(&service) && (port.is_empty() || service == Service::Portal);
            let Some(section) = installation.section(service.kind()).filter(|_| is_allowed) else { continue };
            let outcome = match service {
                Service::Portal => self.portal(section, port, &requests.portal, &mut granted),
                Service::Refresh => self.refresh(section, &requests.refresh, &mut granted),
                Service::Authority => self.copy_authority(&mut granted),
            };
            if let Err(error) = outcome {
                granted.warnings.push(format!("this node gets no [{}]: {error}", service.kind().name()));
            }
        }
        granted
    }

    fn portal(&mut self, section: &Section, port: &str, request: &str, granted: &mut Granted) -> Result<(), CliError> {
        let (bearer, cookie_key) = if port.is_empty() {
            (self.portal_name()?, self.read(COOKIE_KEY)?)
        } else {
            // Whoever takes a port's machine must not be able to open the sessions of the core or of other ports.
            let bearer = Bearer::Portal(UserId::new(&format!("port-{port}"))?);
            let cookie_key = self.authority.secret_of(&bearer)?;
            (bearer, cookie_key)
        };
        let certificate = self.certify(bearer, request)?;
        let mut settings = section.without_paths();
        settings.retain(|(key, _)| PORTAL_INHERITED.contains(&key.as_str()));
        granted.warnings.extend(by_hand(section, |key| PORTAL_BY_HAND.contains(&key)));
        granted.portal = Some(Portal { certificate, cookie_key, settings });
        Ok(())
    }

    /// The name of this installation's portal; the one that `init` gives, if its certificate cannot be read.
    fn portal_name(&self) -> Result<Bearer, CliError> {
        let file = self.installation.path(Kind::Portal, "tls-certificate");
        let certificates = file.and_then(|file| certificates_in(&file).ok()).unwrap_or_default();
        let names = certificates.iter().flat_map(|it| &it.names).filter_map(|it| it.parse::<CertificateName>().ok());
        match names.map(|name| name.bearer).find(|bearer| matches!(bearer, Bearer::Portal(_))) {
            Some(bearer) => Ok(bearer),
            None => Ok(Bearer::Portal(UserId::new("main")?)),
        }
    }

    fn refresh(&mut self, section: &Section, request: &str, granted: &mut Granted) -> Result<(), CliError> {
        let caller: Caller = serde_json::from_str(&self.read(REFRESH_CONTEXT)?)
            .map_err(|error| CliError::Failed(format!("the context of the authority's [refresh]: {error}")))?;
        let certificate = self.certify(Bearer::User(UserId::new(REFRESH_USER)?), request)?;
        let is_own = |key: &str| [RUN_AS, RENEW_FROM, "context"].contains(&key);
        let mut settings = section.without_paths();
        settings.retain(|(key, _)| !is_own(key) && key != "token");
        granted.warnings.extend(by_hand(section, |key| !is_own(key) && settings.iter().all(|(it, _)| it != key)));
        granted.refresh = Some(Refresh { certificate, caller, settings });
        Ok(())
    }

    fn copy_authority(&mut self, granted: &mut Granted) -> Result<(), CliError> {
        let mut files = self.authority.files()?;
        files.insert(KEY_FILE.to_string(), text_of(&self.dir.join(KEY_FILE))?);
        granted.authority = Some(files);
        Ok(())
    }

    fn certify(&mut self, bearer: Bearer, request: &str) -> Result<String, CliError> {
        let key = key_of(request).ok_or_else(|| CliError::Failed("its certificate request is malformed".into()))?;
        self.authority.certify_service(bearer, &key, self.now, self.entropy)
    }

    /// Reads another section's file, or else the authority's copy of it.
    fn read(&self, SharedFile { kind, key, copy }: SharedFile) -> Result<String, CliError> {
        let (original, copy) = (self.installation.path(kind, key).unwrap_or_default(), self.dir.join(copy));
        text_of(&original).or_else(|error| {
            let remedy = format!("give the authority a copy as {}", copy.display());
            text_of(&copy).map_err(|_| CliError::Failed(format!("the authority cannot read {error}; {remedy}")))
        })
    }
}

/// A warning that names the selected keys of a section, if it has any.
fn by_hand(section: &Section, is_selected: impl Fn(&str) -> bool) -> Option<String> {
    let keys = Vec::from_iter(section.keys().filter(|key| is_selected(key)));
    let (name, list) = (section.kind.name(), keys.join(", "));
    (!keys.is_empty()).then(|| format!("these settings of [{name}] are not copied; set them by hand: {list}"))
}

#[cfg(test)]
mod tests {
    use channel::authority::Details;
    use cli_base::system::SystemEntropy;
    use model::base::ids::ClusterId;

    use super::*;
    use crate::pki::requests::{new_key, request_for};

    const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
    const ALL: [Service; 3] = Service::ALL;

    #[test]
    fn a_joiner_gets_what_its_token_allows_and_a_port_only_a_portal_of_its_own() {
        let (top, entropy) = (tempfile::tempdir().expect("directory"), SystemEntropy::open().expect("entropy"));
        let dir = top.path().join("authority");
        let mut authority = Authority::create(&dir, ClusterId([7; 16]), NOW).expect("creates");
        let text = "[authority]\ndir = 'authority'\nlisten = 'a:2'\nnodes = ['a:1']\n\
                    [portal]\nendpoints = ['a:1']\ntls-ca = 'ca'\ntls-certificate = 'c'\ntls-key = 'k'\n\
                    cookie-key-file = 'cookie'\nidle-lock = 60\noidc-providers = 'sso'\n\
                    [refresh]\ncontext = 'context'\nevery-minutes = 5\nrun-as = 'lists'\n";
        let context = r#"{"user": "ann", "agency": "CBP", "port": "2404", "purpose": "administration"}"#;
        for (name, content) in
            [("portcullis.toml", text), ("cookie", "core"), ("context", context), ("authority/join.key", "07")]
        {
            std::fs::write(top.path().join(name), content).expect("writes");
        }
        let installation = Config::read(&top.path().join("portcullis.toml")).expect("valid");
        let [portal, refresh] = [(); 2].map(|()| request_for(&new_key().expect("a key")).expect("a request"));
        let requests = Requests { portal, refresh };
        let mut grant = |allowed: &[Service], port: &str| {
            Grantor { installation: &installation, dir: &dir, authority: &mut authority, now: NOW, entropy: &entropy }
                .grant(allowed, port, &requests)
        };
        let has = |it: &Granted| [it.portal.is_some(), it.refresh.is_some(), it.authority.is_some()];
        let is_named = |certificate: &str, name: &str| Details::all_in(certificate)[0].names[0].ends_with(name);

        let core = grant(&ALL, "");
        assert_eq!(has(&core), [true; 3]);
        assert!(matches!(&core.warnings[..], [only] if only.ends_with("by hand: oidc-providers")));
        let (portal, refresh) = (core.portal.expect("granted"), core.refresh.expect("granted"));
        assert!(is_named(&portal.certificate, "/portal/main") && portal.cookie_key == "core");
        assert_eq!(portal.settings, [("idle-lock".to_string(), Value::Number(60))]);
        assert!(is_named(&refresh.certificate, "/user/list-refresh"), "the context does not choose the name");
        assert_eq!(refresh.settings, [("every-minutes".to_string(), Value::Number(5))]);
        assert_eq!(has(&grant(&[Service::Refresh], "")), [false, true, false]);

        assert_eq!(has(&grant(&ALL, "2404")), [true, false, false]);
        let [one, same, other] = ["2404", "2404", "0101"].map(|port| grant(&ALL, port).portal.expect("granted"));
        assert!(is_named(&one.certificate, "/portal/port-2404"));
        assert!(one.cookie_key == same.cookie_key && one.cookie_key != other.cookie_key && one.cookie_key.len() == 64);

        std::fs::remove_file(top.path().join("cookie")).expect("removes");
        let unreadable = grant(&ALL, "");
        assert!(has(&unreadable) == [false, true, true] && unreadable.warnings[0].contains("authority/cookie.key"));
        std::fs::write(dir.join("cookie.key"), "copy").expect("writes");
        assert!(grant(&ALL, "").portal.is_some_and(|portal| portal.cookie_key == "copy"));
    }
}
