//! Tests of the lists that are recognised by content, and of packed lists.

use table::{OutputFormat, Records, Value, Writer};

use super::test_support::*;
use crate::{Format, detect, open};

const CONTENT_ONLY_LISTS: [(&str, &str, &str); 4] = [
    (
        "australia.csv",
        "au-dfat",
        "passport K1002003|citizenship KEN|weak-alias Heron|born circa 1971|born 1959|born 1960/1962",
    ),
    (
        "canada.xml",
        "ca-sema",
        "alias Odo Brask|alias Teo Marn|weak-alias Heron|alias Ren Olvik|alias Рен Ольвик|born 1971-07-05",
    ),
    (
        "switzerland.xml",
        "ch-seco",
        "male|alias Ilo Warnek|weak-alias Heron|nationality KEN|passport K1002003|address PAN",
    ),
    ("simple.csv", "opensanctions-demo-list", "other K1002003|alias Odo \"Heron\" Brask|born 1971|address KEN"),
];

#[test]
fn each_list_carries_its_identifiers_under_a_source_of_its_own() {
    for (name, source, facts) in CONTENT_ONLY_LISTS {
        let path = fixture_path(name);
        assert_eq!((detect(&path).expect("recognised"), Format::Auto.source_for(&path)), (Format::Auto, source.into()));
        let list = read(Format::Auto, &path).expect("reads");
        let ([person, ship], []) = (&list.entries[..], &list.rejections[..]) else { panic!("{name}: {list:?}") };
        assert_facts(person, "person|primary Ilo VARNEK|alias Ило Варнек|born 1970-04-03");
        assert_facts(person, facts);
        assert_facts(ship, "vessel|primary GREY PLOVER|imo 9074729");
    }
}

#[test]
fn australia_is_read_from_a_workbook() {
    let text = fixture("australia.csv");
    let mut rows = Records::new(text.as_bytes(), b',').expect("reads").map(|row| row.expect("a row").cells);
    let columns = Vec::from_iter(rows.next().expect("a header").into_iter().map(|header| (header, 9)));
    let mut writer = Writer::new(Vec::new(), OutputFormat::Xlsx, &columns).expect("writes");
    rows.for_each(|row| writer.push(row.iter().map(|cell| Value::Text(cell))).expect("writes"));
    let list = with_file(writer.finish().expect("writes"), |path| read(Format::Auto, path)).expect("reads");
    assert_eq!(list.entries, read_text(Format::Auto, &text).entries);
}

#[test]
fn australia_joins_an_alias_whose_reference_ends_in_a_digit() {
    let text = fixture("australia.csv");
    assert_eq!(read_text(Format::Auto, &text.replace("7b,", "7b12,")).entries, read_text(Format::Auto, &text).entries);
}

#[test]
fn canada_keeps_its_references_when_items_are_renumbered() {
    let references =
        |text: &str| Vec::from_iter(read_text(Format::Auto, text).entries.into_iter().map(|it| it.reference));
    let text = fixture("canada.xml");
    assert_eq!(references(&text), references(&text.replace(">1<", ">2<").replace("-NomDeFamille", "")));
    assert!(read_text(Format::Auto, &text.replace("Aliases-Alias", "OtherNames")).warnings[0].contains("new element"));
    assert!(with_file("<data-set><record><LastName>Lee</LastName></record></data-set>", detect).is_err());
}

#[test]
fn canada_has_birth_dates_as_excel_left_them() {
    for (written, expected) in [
        ("31801", "1987-01-24"),
        ("Aug-72", "1972-08"),
        ("Aug-08", "1908-08 2008-08"),
        ("1972 or 31948", "1972 1987-06-20"),
        ("99999", ""),
    ] {
        let list = read_text(Format::Auto, &fixture("canada.xml").replace("1970-04-03 or July 5, 1971", written));
        let dates = Vec::from_iter(list.entries[0].content.birth_dates.iter().map(ToString::to_string));
        assert_eq!(dates.join(" "), expected, "{written}");
        assert_eq!(list.warnings.iter().any(|it| it.contains("cannot be read")), expected.is_empty(), "{written}");
    }
}

#[test]
fn switzerland_reports_the_delisted_and_refuses_a_file_of_changes() {
    let text = fixture("switzerland.xml");
    assert_eq!(read_text(Format::Auto, &text).warnings, ["list: de-listed parties are not imported (1 in all)"]);
    let refusal = with_file(text.replace("whole-list", "modification-list"), |path| read(Format::Auto, path));
    assert!(refusal.expect_err("refused").to_string().contains("only changes"));
}

#[test]
fn a_packed_list_is_the_same_list() {
    let items = |content: &[u8]| {
        with_file(content, |path| {
            let list = open(Format::Auto, path).expect("opens");
            (Format::Auto.source_for(path), list.digest(), list.collect::<Result<Vec<_>, _>>().expect("reads"))
        })
    };
    for name in FIXTURES[1..].iter().map(|it| it.1).chain(CONTENT_ONLY_LISTS.map(|it| it.0)) {
        let plain = fixture(name).into_bytes();
        assert_eq!(items(&gzip(&plain)), items(&plain), "{name}");
        assert_eq!(items(&zip(&[("a/list", &plain), ("__MACOSX/a/._list", b"x")])), items(&plain), "{name}");
    }
}

#[test]
fn a_packed_file_that_is_cut_or_too_large_or_holds_several_is_refused() {
    let whole = gzip(fixture("ftm.jsonl").as_bytes());
    for (content, cause) in [
        (whole[..whole.len() - 4].to_vec(), "fetch the file again"),
        (gzip(&vec![b'\n'; 1 << 20]).repeat(17), "unpacks to more than 16 MiB"),
        (zip(&[("a.csv", b"x"), ("b.csv", b"x")]), "with 2 files"),
    ] {
        let refusal = with_file(content, |path| open(Format::Auto, path).err()).expect("refused").to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn ofsi_needs_no_last_line_break_and_is_known_to_be_closed() {
    let findings = |last: &str| {
        let text =
            format!("Name 6,Name 1,Group Type,Group ID\nVARNEK,Ilo,Individual,1007\nBRASK,Odo,Individual,{last}");
        with_file(text, |path| open(Format::Auto, path).expect("opens").findings())
    };
    assert_eq!(findings("1008").incomplete, None);
    assert!(findings("100").incomplete.expect("marked incomplete").contains("cut short"));
    assert!(findings("1008").warnings[0].contains("OFSI closed this list"));
}
