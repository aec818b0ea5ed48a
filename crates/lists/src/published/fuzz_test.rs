//! Fuzz targets that mutate the fixtures. Each runs for a second, or for `BOLERO_RANDOM_TEST_TIME_MS`.

use std::path::Path;

use model::base::ids::check_code;

use super::interpol;
use super::test_support::*;
use crate::Format;

/// Insertions that mean something to a parser, separated by `~`.
const TOKENS: &str = "(~)~;~,~\"~\n~ ~/~-~:~<a>~<a/>~&#1;~\\u0000~[~{~null~é~İ~ع~***~00~99999~ (1) ~ a.k.a. ~ born ~ to ~ and \
    ~ passport no.~SSN ~123-45-6789~IMO ~circa ~-0- ~\u{1a}";

/// Applies up to eight edits of four bytes each: an operation, a position and an argument.
fn mutated(seed: impl AsRef<[u8]>, script: &[u8]) -> Vec<u8> {
    let mut bytes = seed.as_ref().to_vec();
    for edit in script.chunks_exact(4).take(1 + script.len() % 8) {
        let at = usize::from(u16::from_le_bytes([edit[1], edit[2]])) % (bytes.len() + 1);
        let argument = usize::from(edit[3]);
        let end = bytes.len().min(at + argument % 16);
        let (replaced, inserted) = match edit[0] % 16 {
            0 => (at..bytes.len(), Vec::new()),
            1 => (at..end, script.to_vec()),
            2 | 3 => (at..end, Vec::new()),
            4 | 5 => (at..at, vec![edit[3]]),
            6 | 7 => (at..at, bytes[at..end].repeat(argument)),
            _ => (at..at, TOKENS.split('~').cycle().nth(argument).expect("endless").into()),
        };
        bytes.splice(replaced, inserted);
    }
    bytes
}

/// Checks that nothing panics, that every entry is valid, and that no entry is rejected because of a bad optional
/// field.
fn check(format: Format, path: &Path) {
    check_code("source", &Format::Auto.source_for(path)).expect("a valid source name");
    let Ok(list) = read(format, path) else { return };
    list.entries.iter().for_each(|entry| entry.content.validate().expect("a valid lookout"));
    for rejection in &list.rejections {
        let essential = [format.reference_column(), "Reference", "type", "schema", "FIRST_NAME"];
        let justified = rejection.column.as_deref().is_none_or(|column| essential.contains(&column))
            || ["needs a name", "is not UTF-8"].iter().any(|reason| rejection.reason.contains(reason));
        assert!(justified, "{rejection:?}");
    }
    assert!(!list.warnings.concat().contains(char::is_control), "{:?}", list.warnings);
}

macro_rules! targets {
    ($($name:ident: $format:ident, $fixture:literal;)*) => {$(
        #[test]
        fn $name() {
            let seed = fixture($fixture);
            bolero::check!().for_each(|script: &[u8]| {
                with_file(mutated(&seed, script), |path| check(Format::$format, path));
            });
        }
    )*};
}

targets! {
    un_xml: UnXml, "un-prose.xml";
    ofac_xml: OfacXml, "ofac-classic.xml";
    ofac_advanced_xml: OfacAdvancedXml, "ofac-advanced.xml";
    eu_xml: EuXml, "eu.xml";
    eu_csv: EuCsv, "eu.csv";
    uk_xml: UkSanctionsListXml, "uk.xml";
    uk_csv: UkSanctionsListCsv, "uk.csv";
    ofsi_csv: UkOfsiCsv, "ofsi.csv";
    us_csl_csv: UsCslCsv, "us-csl.csv";
    ftm_jsonl: FtmJsonl, "ftm.jsonl";
    senzing_jsonl: SenzingJsonl, "senzing.jsonl";
}

/// The lists that are recognised by content, plain or packed, with the edits before or after packing.
#[test]
fn further_and_packed() {
    let seeds = ["australia.csv", "canada.xml", "switzerland.xml", "simple.csv"].map(fixture);
    bolero::check!().for_each(|script: &[u8]| {
        let [seed, packing, script @ ..] = script else { return };
        let seed = &seeds[usize::from(*seed) % seeds.len()];
        let bytes = match packing % 8 {
            0 => mutated(gzip(seed.as_bytes()), script),
            1 => mutated(zip(&[("list", seed.as_bytes())]), script),
            2 => gzip(&mutated(seed, script)),
            _ => mutated(seed, script),
        };
        with_file(bytes, |path| check(Format::Auto, path));
    });
}

#[test]
fn ofac_csv() {
    let seed = OFAC_FILES.map(|name| fixture(&format!("ofac/{name}"))).join("\0");
    bolero::check!().for_each(|script: &[u8]| {
        let dir = tempfile::tempdir().expect("a directory");
        for (name, content) in OFAC_FILES.iter().zip(mutated(&seed, script).split(|byte| *byte == 0)) {
            std::fs::write(dir.path().join(name), content).expect("writes");
        }
        check(Format::OfacSdn, &dir.path().join("sdn.csv"));
    });
}

/// Crawls a server that gives one answer to every request, and reads the result.
fn crawled(answer: &[u8]) -> Option<(interpol::Crawl, Outcome)> {
    let service = interpol::Service::at("https://h/notices/v1/un").expect("a service");
    let fetch = |url: &str| {
        assert!(url.starts_with("https://h/notices/v1/"), "{url}");
        Ok::<_, String>(answer.to_vec())
    };
    let crawl = interpol::crawl(&service, fetch).ok()?;
    let list = with_file(&crawl.file, |path| read(Format::Auto, path)).expect("a crawl's file can be read");
    Some((crawl, list))
}

#[test]
fn interpol_replies() {
    // The fixture is at once a page of results, a notice and its list of pictures.
    let seed = fixture("interpol.json");
    let (crawl, list) = crawled(format!("\u{feff}{}", seed.replace('\n', "\r\n")).as_bytes()).expect("crawls");
    assert!(crawl.gap.is_none() && crawl.albums[0].pictures.as_ref().is_ok_and(|all| all.len() == 1), "{crawl:?}");
    assert_facts(
        &list.entries[0],
        "primary ILYAS TAVORIN|alias ТАВОРИН|alias ABU TAVOR|alias VORINSKY|born 1971|born 1972-02-03|nationality LBN|\
         passport K1000007|issuer FRA",
    );
    bolero::check!().for_each(|script: &[u8]| {
        let Some((crawl, list)) = crawled(&mutated(&seed, script)) else { return };
        list.entries.iter().for_each(|entry| entry.content.validate().expect("a valid lookout"));
        // A rejected notice without a reference would lose its lookout.
        assert!(list.rejections.iter().all(|rejection| rejection.reference.is_some()), "{:?}", list.rejections);
        assert!(crawl.albums.iter().all(|album| list.entries.iter().any(|it| it.reference == album.reference)));
        with_file(mutated(&crawl.file, script), |path| drop(read(Format::Auto, path)));
    });
}
