//! Reading xls and ods.

use std::io::{Cursor, Write};

use super::fuzz::{check, mutated};
use super::workbooks::pack;
use super::*;

/// Written by xlwt: a merged surname, a date, a padded number, and a formula without a result.
const XLS: &[u8] = include_bytes!("people.xls");

const ODS: &str = r#"<o:document-content><o:body><o:spreadsheet><t:table t:name="A &amp; B">
<t:table-row t:number-rows-repeated="2"><t:table-cell t:number-columns-repeated="16384"/></t:table-row>
<t:table-header-rows><t:table-row><t:table-cell><x:p>Surname</x:p></t:table-cell><t:table-cell><x:p>First<x:s/>name</x:p></t:table-cell>
  <t:table-cell><x:p>DOB</x:p></t:table-cell><t:table-cell><x:p>Passport</x:p></t:table-cell></t:table-row></t:table-header-rows>
<t:table-row><t:table-cell t:number-rows-spanned="2"><o:annotation><x:p>ask</x:p></o:annotation><x:p><x:span>L&#101;e</x:span></x:p></t:table-cell>
  <t:table-cell><x:p>Ann</x:p></t:table-cell><t:table-cell o:value-type="date" o:date-value="1970-01-02"><x:p>01/02/70</x:p></t:table-cell>
  <t:table-cell o:value-type="float" o:value="1234567"><x:p>001234567</x:p></t:table-cell></t:table-row>
<t:table-row><t:covered-table-cell/><t:table-cell><x:p>Bo</x:p></t:table-cell><t:table-cell/><t:table-cell t:formula="of:=A1"/></t:table-row>
<t:table-row t:number-rows-repeated="1048571"><t:table-cell t:number-columns-repeated="16384"/></t:table-row>
</t:table></o:spreadsheet></o:body></o:document-content>"#;

fn ods(content: impl Into<Vec<u8>>) -> Vec<u8> {
    pack(&[("content.xml".into(), content.into())])
}

fn compound_file(stream: &str, content: &[u8]) -> Vec<u8> {
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    file.create_stream(stream).unwrap().write_all(content).unwrap();
    file.flush().unwrap();
    file.into_inner().into_inner()
}

#[test]
fn both_formats_give_typed_and_merged_cells() {
    for file in [XLS.to_vec(), ods(ODS)] {
        let rows: Vec<Row> = screening(file).map(Result::unwrap).collect();
        assert_eq!(
            ["name", "dob", "document"].map(|field| rows[0].values(field).concat()),
            ["Ann Lee", "1970-01-02", "001234567"]
        );
        assert_eq!((rows.len(), rows[1].number, rows[1].values("name")[0].as_str()), (2, 5, "Bo Lee"));
        assert!(rows[1].problems[0].reason.contains("formula without a result"));
    }
}

#[test]
fn what_cannot_be_read_is_refused_with_its_cause() {
    let repeated = |attribute: &str| ods(ODS.replace("<t:table-row><t:covered-table-cell/><t:table-cell>", attribute));
    for (file, cause) in [
        (compound_file("EncryptedPackage", b"x"), "password-protected"),
        (compound_file("WordDocument", b"x"), "another kind of Office document"),
        (XLS[..XLS.len() / 2].to_vec(), "damaged"),
        (ods(&ODS[..ODS.len() - 30]), "damaged"),
        (ods("<o:document-content><o:text/></o:document-content>"), "without a spreadsheet"),
        (repeated("<t:table-row t:number-rows-repeated=\"1000000\"><t:table-cell>"), "repeated values"),
        (repeated("<t:table-row><t:table-cell t:number-columns-repeated=\"4000000000\">"), "out of place"),
    ] {
        assert!(refusal(&file).contains(cause), "{cause}: {}", refusal(&file));
    }
}

#[test]
fn fuzz_xls_and_ods() {
    let mut records = Vec::new();
    let mut file = cfb::CompoundFile::open(Cursor::new(XLS)).unwrap();
    std::io::copy(&mut file.open_stream("Workbook").unwrap(), &mut records).unwrap();
    records.truncate(records.iter().rposition(|byte| *byte != 0).unwrap() + 4);
    bolero::check!().for_each(|script: &[u8]| {
        let [kind, purpose, script @ ..] = script else { return };
        let file = match kind % 5 {
            0 => mutated(XLS, script),
            1 | 2 => compound_file("Workbook", &mutated(&records, script)),
            _ => ods(mutated(ODS.as_bytes(), script)),
        };
        check(&file, *purpose);
    });
}
