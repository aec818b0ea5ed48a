//! The public rap sheets of `ojbc/main`, and its copy of the NIEM schemas.

use std::path::PathBuf;
use std::process::Command;

use super::*;

const SAMPLES: &str = "adapters/static-mock-adapter-osgi/src/main/resources/static-instances/CriminalHistory";
const EXCHANGE: &str = "shared/ojb-resources-common/src/main/resources/ssp/Criminal_History_Query_Results/artifacts/\
                        service_model/information_model/IEPD";

fn outside(path: &str) -> PathBuf {
    PathBuf::from(std::env::var_os("PORTCULLIS_OUTSIDE").expect("PORTCULLIS_OUTSIDE")).join("ojbc+main").join(path)
}

/// Checks that the text has every value of the document, but for social security numbers and dates of reports.
fn assert_shown(node: &xml::Node, text: &str) {
    if node.name.contains("SSN") {
        return assert!(node.value("IdentificationID").is_none_or(|it| !text.contains(&it)));
    }
    assert!(node.line().is_none_or(|it| text.contains(&it)), "{} is missing", node.name);
    node.children.iter().filter(|it| it.name != "ReportedDate").for_each(|it| assert_shown(it, text));
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_rap_sheets_are_shown_whole() {
    let mut files = Vec::from_iter(outside(SAMPLES).read_dir().expect("samples").map(|it| it.expect("a file").path()));
    assert_eq!(files.len(), 100);
    files.push(outside(EXCHANGE).join("xml/testXML_MIQ_ME000TEST1-XML.xml"));
    for file in files {
        let document = std::fs::read_to_string(&file).expect("a sample");
        let sheet = &document[document.find("?>").map_or(0, |at| at + 2)..];
        let answer = run(&sender(""), &[person("Ivan Petrov")], purpose(), |query| reply(query, sheet).into());
        let record = &answer.records[0];
        assert!(answer.gaps.is_empty() && record.category == Category::CriminalHistory, "{file:?}: {:?}", answer.gaps);
        assert!(record.text.len() < 64 << 10, "{file:?}");
        assert_shown(&xml::parse(document.as_bytes(), 1 << 20).expect("XML"), &record.text);
        if document.contains("ME000TEST1") {
            assert!(
                record.text.contains("disqualified: D (Disqualified)") && record.text.contains("By: SUPERIOR COURT")
            );
        }
    }
}

/// Nlets' own schema is not public. The copy of NIEM is a subset, which has the elements of names and birth dates.
#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_niem_validates_the_person_that_we_write() {
    let sender = sender("");
    let query = Inquiry::new(&sender, "query-1", &[person("Ivan O'Hara")], purpose()).unsent().remove(0);
    let start = query.xml().split_once("<n2:Person>").expect("a person").1;
    let person = start.split_once("</n2:Person>").expect("its end").0;
    let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("nlets-person.xml");
    let document = format!("<nc:Person xmlns:nc='http://niem.gov/niem/niem-core/2.0'>{person}</nc:Person>");
    std::fs::write(&file, document).expect("a file");
    let schema = outside(EXCHANGE).join("xsd/rapsheet.xsd");
    let output = Command::new("xmllint").args(["--noout", "--nonet", "--schema"]).args([schema, file]).output();
    let output = output.expect("xmllint");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
