//! Trust files in each format, and each kind of key.

use base64::Engine;

use super::*;

pub fn ldif(authority: &Authority) -> String {
    let entry = |attribute: &str, der: &[u8]| {
        let line = format!("{attribute}:: {}", base64::engine::general_purpose::STANDARD.encode(der));
        let folded: Vec<_> = line.as_bytes().chunks(20).map(String::from_utf8_lossy).collect();
        format!("dn: c=UT,dc=data\r\n# a comment\r\nsn: 1\r\n{}\r\n\r\n", folded.join("\r\n "))
    };
    entry("userCertificate;binary", &authority.signer())
        + &entry("certificateRevocationList;binary", &authority.crl())
        + &entry("userCertificate;binary", b"damaged")
        + &entry("pkdMasterListContent", &authority.master_list(&[authority.csca()]))
}

fn kinds(file: &TrustFile) -> Vec<&str> {
    file.items.iter().map(|item| item.kind.as_str()).collect()
}

#[test]
fn every_algorithm_agrees_with_openssl() {
    let file = read_trust_file(ALGORITHMS).unwrap();
    assert_eq!((file.certificates(), file.unreadable.len()), (17, 0));
    for root in &file.items {
        assert_eq!(root.subject, format!("C=UT, CN={}", root.key));
        assert_eq!(root.is_self_signed(), root.key != "an unsupported curve", "{}", root.key);
        for at in [find(&root.der, b"UT"), root.der.len() - 1] {
            assert!(!item(&flipped(&root.der, at, 0x20)).is_self_signed(), "{}", root.key);
        }
    }
}

#[test]
fn explicit_parameters_must_equal_a_standard_curve_in_every_number() {
    let root = read_trust_file(ALGORITHMS).unwrap().items.into_iter().find(|it| it.key == "P-256").unwrap();
    // Byte patterns that locate the end of each curve parameter: the prime, a, b, the generator, the order and the
    // cofactor.
    let ends: [&[u8]; 6] = [
        b"\xff\xff\xff\x30",
        b"\xff\xff\xff\xfc",
        b"\x27\xd2\x60\x4b",
        b"\x37\xbf\x51\xf5",
        b"\xfc\x63\x25\x51",
        b"\x25\x51\x02\x01\x01",
    ];
    for (end, offset) in ends.into_iter().zip([2, 3, 3, 3, 3, 4]) {
        assert_eq!(item(&flipped(&root.der, find(&root.der, end) + offset, 2)).key, "an unsupported curve");
    }
}

#[test]
fn pem_is_read_block_by_block() {
    let authority = utopia();
    let text = format!(
        "\u{feff}notes\n{}{}-----BEGIN CERTIFICATE-----\n!!\n-----END CERTIFICATE-----\n{}-----BEGIN X509 CRL-----\nAA",
        authority.trust_pem(),
        pem("PRIVATE KEY", b"secret"),
        pem("CERTIFICATE", &authority.link(&authority.successor())),
    );
    let file = read_trust_file(text.replace('\n', "\r\n").as_bytes()).unwrap();
    assert_eq!((file.format, kinds(&file)), (FileFormat::Pem, vec!["root", "signer", "crl", "link"]));
    assert_eq!(file.unreadable.iter().map(|it| it.position).collect::<Vec<_>>(), [4, 5, 7]);
    assert_eq!((file.certificates(), file.crls(), file.items[2].entries), (3, 1, 1));
    assert_eq!(file.items[0], item(&authority.csca()));
}

#[test]
fn ldif_is_unfolded() {
    let file = read_trust_file(ldif(&utopia()).as_bytes()).unwrap();
    assert_eq!((file.format, kinds(&file)), (FileFormat::Ldif, vec!["signer", "crl", "root"]));
    assert_eq!((file.unreadable[0].position, &file.master_lists[0].items), (3, &(2..3)));
}

#[test]
fn ldif_is_read_with_any_line_end_and_case() {
    let text = ldif(&utopia());
    for other in [text.replace("\r\n", "\n"), text.replace("\r\n", "\r"), text.replace("dn:", "DN:")] {
        assert_eq!(read_trust_file(other.as_bytes()), read_trust_file(text.as_bytes()));
    }
    assert!(read_trust_file(b"version: 1\n\n").unwrap_err().to_string().contains("holds no certificate"));
}

#[test]
fn entries_that_a_delta_deletes_are_not_imported() {
    let change = |verb: &str, der: &[u8]| {
        let value = base64::engine::general_purpose::STANDARD.encode(der);
        format!("{verb}: userCertificate;binary\nuserCertificate;binary:: {value}\n-\n")
    };
    let changes = [change("delete", &utopia().csca()), change("add", &utopia().signer())].concat();
    let file = read_trust_file(format!("dn: c=UT\nchangetype: modify\n{changes}").as_bytes()).unwrap();
    assert_eq!(kinds(&file), ["signer"]);
    assert_eq!(file.unreadable[0].cause, "LDIF value: the file deletes it");
}

#[test]
fn a_pkcs7_bundle_gives_its_certificates_and_crls() {
    let indefinite = |tag: u8, parts: &[Vec<u8>]| [vec![tag, 0x80], parts.concat(), vec![0, 0]].concat();
    let pkcs7 = |last: u8| vec![0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x07, last];
    let bundle = |parts: Vec<u8>| {
        let fields = [vec![0x02, 1, 1, 0x31, 0], indefinite(0x30, &[pkcs7(1)]), parts, vec![0x31, 0]];
        indefinite(0x30, &[pkcs7(2), indefinite(0xa0, &[indefinite(0x30, &fields)])])
    };
    let authority = utopia();
    let der = bundle(
        [indefinite(0xa0, &[authority.csca(), authority.signer()]), indefinite(0xa1, &[authority.crl()])].concat(),
    );
    for bytes in [pem("PKCS7", &der).into_bytes(), der] {
        let file = read_trust_file(&bytes).unwrap();
        assert_eq!(kinds(&file), ["root", "signer", "crl"]);
        assert!(file.unreadable.is_empty() && file.master_lists.is_empty());
    }
    assert_eq!(read_trust_file(&bundle(Vec::new())).unwrap_err().code(), "malformed");
}

#[test]
fn an_unreadable_entry_of_a_master_list_is_counted() {
    let authority = utopia();
    let file = read_trust_file(&authority.master_list(&[vec![0x30, 0], authority.csca()])).unwrap();
    assert_eq!((file.format, file.certificates(), file.unreadable[0].position), (FileFormat::MasterList, 1, 1));
    let list = &file.master_lists[0];
    assert_eq!((list.problem.as_deref(), list.state.as_str()), (None, "UT"));
    assert_eq!(authority.store().standing(list.signer_certificate.as_ref().unwrap(), NOW), Standing::Verified);
}

#[test]
fn other_content_is_refused_as_a_trust_file() {
    let (csca, sod) = (utopia().csca(), utopia().passport(ZONE, FACE).sod);
    for bytes in [&b""[..], b"0 text", b"dn: c=UT\n", &csca[..csca.len() - 1], &sod, &sod[4..]] {
        assert_eq!(read_trust_file(bytes).unwrap_err().code(), "malformed");
    }
    assert_eq!(read_trust_file(&vec![0; MAX_TRUST_FILE_BYTES + 1]).unwrap_err().code(), "too-large");
    assert_eq!(read_trust_file("-----BEGIN ".repeat(MAX_TRUST_ITEMS + 1).as_bytes()).unwrap_err().code(), "too-large");
    assert_eq!(read_trust_file(&[&csca[..], b"\n"].concat()).unwrap().unreadable, []);
}
