//! Signing key files, for witnesses and for users who grant privileges. The format is that of signed notes (C2SP).

use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::write_secret;
use model::access::people::signing::key_name;
use model::audit::note::{SignatureKind, SignerKey, VerifierKey};
use model::base::ids::UserId;
use model::base::time::Entropy;
use model::crypto::certificate::CertificateName;
use zeroize::Zeroizing;

/// Reads a key file.
pub fn read(path: &Path) -> Result<SignerKey, CliError> {
    let text = cli_base::files::read_text(path).map(Zeroizing::new).map_err(|error| CliError::path(path, error))?;
    SignerKey::parse(text.trim()).map_err(|error| CliError::Failed(format!("{}: {error}", path.display())))
}

/// Reads the named key from a file, or creates it if the file does not exist.
pub fn open(path: &Path, name: &str, kind: SignatureKind, entropy: &dyn Entropy) -> Result<SignerKey, CliError> {
    if !path.exists() {
        let mut seed = Zeroizing::new([0; 32]);
        entropy.fill(&mut *seed);
        let key = SignerKey::new(name, kind, &seed).map_err(|error| CliError::flag("--name", error))?;
        write_secret(path, format!("{}\n", *key.reveal()))?;
        return Ok(key);
    }
    let key = read(path)?;
    if key.name() != name || key.verifier().kind() != kind {
        let text = format!("{}: is the key of {}, not of {name}", path.display(), key.name());
        return Err(CliError::Failed(text));
    }
    Ok(key)
}

/// Parses a user's public key, which must carry their name.
pub fn public(flag: &str, user: &str, text: &str) -> Result<[u8; 32], CliError> {
    let key = VerifierKey::parse(text.trim()).map_err(|error| CliError::flag(flag, error))?;
    let key_cluster = key.name().parse::<CertificateName>().map(|name| name.cluster);
    if key_cluster.is_ok_and(|cluster| UserId::new(user).is_ok_and(|user| key_name(cluster, &user) == key.name())) {
        return Ok(key.bytes());
    }
    Err(CliError::flag(flag, format!("{} is not the key of {user}", key.name())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cli_base::system::SystemEntropy;
    use model::base::ids::ClusterId;

    #[test]
    fn a_key_is_created_once_and_is_readable_only_by_its_owner() {
        let dir = tempfile::tempdir().expect("directory");
        let (path, entropy) = (dir.path().join("a+b.key"), SystemEntropy::open().expect("entropy"));
        let name = |user: &str| key_name(ClusterId([7; 16]), &UserId::new(user).expect("code"));
        let created = open(&path, &name("a+b"), SignatureKind::Log, &entropy).expect("makes");
        let again = open(&path, &name("a+b"), SignatureKind::Log, &entropy).expect("reads");
        assert_eq!(created.verifier(), again.verifier());
        assert!(open(&path, &name("b"), SignatureKind::Log, &entropy).is_err(), "the file holds another user's key");
        let text = created.verifier().to_string();
        assert_eq!(public("--key", "a+b", &text).expect("the user's key"), created.verifier().bytes());
        for (user, text) in [("b", text.as_str()), ("a+b", "nothing")] {
            assert!(public("--key", user, text).is_err(), "{user}");
        }
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = std::fs::metadata(&path).expect("there").permissions().mode();
            assert_eq!(mode & 0o077, 0);
        }
    }
}
