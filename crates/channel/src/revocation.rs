//! Orders and checks revocation lists. The verifier uses only the first list with the issuer's name, and rejects every
//! certificate of a CA that has none.

use std::cmp::Reverse;

use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::{parse_x509_certificate, parse_x509_crl};

/// Returns the lists newest first, or why they would lock out a CA's users.
pub(crate) fn newest_first(
    lists: &[CertificateRevocationListDer<'static>],
    authorities: &[CertificateDer<'static>],
) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
    let mut parsed = Vec::new();
    for der in lists {
        parsed.push((der, parse_x509_crl(der).map_err(|error| format!("a revocation list is malformed: {error}"))?.1));
    }
    parsed.sort_by_cached_key(|(_, list)| {
        Reverse((list.crl_number().cloned(), list.last_update(), list.iter_revoked_certificates().count()))
    });
    for (_, authority) in authorities.iter().filter_map(|der| parse_x509_certificate(der).ok()) {
        let name = authority.subject();
        let Some((_, list)) = parsed.iter().find(|(_, list)| list.issuer().as_raw() == name.as_raw()) else {
            return Err(format!("the CA `{name}` has no revocation list; give one for every CA"));
        };
        if subject_key(authority.extensions())
            .zip(signing_key(list.extensions()))
            .is_some_and(|(one, other)| one != other)
        {
            return Err(format!(
                "the revocation list of `{name}` is from another CA of that name; give each CA its own name"
            ));
        }
    }
    Ok(parsed.into_iter().map(|(der, _)| der.clone()).collect())
}

fn subject_key<'a>(extensions: &[X509Extension<'a>]) -> Option<&'a [u8]> {
    extensions.iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::SubjectKeyIdentifier(key) => Some(key.0),
        _ => None,
    })
}

fn signing_key<'a>(extensions: &[X509Extension<'a>]) -> Option<&'a [u8]> {
    extensions.iter().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(authority) => authority.key_identifier.as_ref().map(|key| key.0),
        _ => None,
    })
}
