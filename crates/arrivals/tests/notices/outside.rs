//! Checks with `xmllint`, and against the official schemas in the folder `PORTCULLIS_OUTSIDE`.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use xml::Node;

use super::*;

const ENOAD_SCHEMA: &str = "KevinRucker+NOADSubmitter/USCG_ENOAD_Schema_3.5.xsd";
const EAPIS_SCHEMA: &str = "cyberic67+eAPIS-Editor/APIS_XML_Generator/eapis_ga_2_2.xsd";

fn outside(path: &str) -> PathBuf {
    Path::new(&std::env::var_os("PORTCULLIS_OUTSIDE").expect("PORTCULLIS_OUTSIDE is set")).join(path)
}

fn tree(path: &str) -> Node {
    xml::parse(&std::fs::read(outside(path)).expect("the file is there"), 1 << 20).expect("readable")
}

#[track_caller]
fn validate(schema: &Path, document: &str) {
    let mut command = Command::new("xmllint");
    command.args(["--noout", "--nonet", "--schema"]).arg(schema).arg("-").stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("xmllint is installed");
    child.stdin.take().expect("a pipe").write_all(document.as_bytes()).expect("xmllint reads");
    let output = child.wait_with_output().expect("xmllint ends");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A copy of the eNOAD schema that `xmllint` can load. Its patterns escape characters that need no escape, which .NET
/// allows and XML Schema does not. Only those backslashes are removed.
fn portable_enoad_schema() -> PathBuf {
    let original = std::fs::read_to_string(outside(ENOAD_SCHEMA)).expect("the schema is there");
    let unescaped = |part: &str| {
        ["'", "/", "#", "%"].iter().fold(part.to_string(), |part, it| part.replace(&format!("\\{it}"), it))
    };
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("enoad.xsd");
    std::fs::write(&path, Vec::from_iter(original.split(r"\\").map(unescaped)).join(r"\\")).expect("written");
    path
}

/// The nearest declarations of elements below a part of a schema.
fn declared(node: &Node) -> Vec<&Node> {
    node.children.iter().flat_map(|it| if it.name == "element" { vec![it] } else { declared(it) }).collect()
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_schemas_accept_our_samples() {
    let enoad = portable_enoad_schema();
    validate(&enoad, ENOAD);
    validate(&enoad, &ENOAD.replace("Initial", "Update").replace(">Arrival<", ">Departure<"));
    validate(&outside(EAPIS_SCHEMA), EAPIS);
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_schemas_have_no_field_of_a_person_that_we_do_not_know() {
    let lists = [
        (ENOAD_SCHEMA, ENOAD, ["NOTICE", "CREW_LIST", "CREW"]),
        (ENOAD_SCHEMA, ENOAD, ["NOTICE", "NONCREW_LIST", "NONCREW"]),
        (EAPIS_SCHEMA, EAPIS, ["Manifest", "FlightManifest", "Crew"]),
        (EAPIS_SCHEMA, EAPIS, ["Manifest", "FlightManifest", "Pax"]),
    ];
    for (schema, sample, path) in lists {
        let schema = tree(schema);
        let person = path.iter().fold(&schema, |node, name| {
            declared(node).into_iter().find(|it| it.attribute("name") == *name).expect("declared")
        });
        let fields = Vec::from_iter(declared(person).iter().map(|it| format!("<{0}>x</{0}>", it.attribute("name"))));
        assert!(fields.len() > 8);
        let filled = sample.replace(element(sample, path[2]), &format!("<{0}>{1}</{0}>", path[2], fields.concat()));
        assert_eq!(read(&filled).warnings, [""; 0]);
    }
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_document_types_are_all_read() {
    let types = tree("KevinRucker+NOADSubmitter/NOADSubmitter/Data/Lookups/Person_ID_Type_List.xml");
    let mut passports = Vec::new();
    for name in types.all("ID_Type").filter_map(Node::line) {
        let master = read(&ENOAD.replace("Passport Number", &name)).travellers.remove(0);
        assert!(master.problems.is_empty() && master.documents[0].number == "HK204817", "{name}");
        passports.extend((master.documents[0].kind == "passport").then_some(name));
    }
    assert_eq!(passports, ["Passport Number"]);
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_validator_accepts_our_own_messages() {
    let schema = Path::new(env!("CARGO_MANIFEST_DIR")).join("arrivals.xsd");
    validate(&schema, CANCELLATION);
    validate(&schema, &acknowledgement(&read(EAPIS)));
    validate(&schema, &acknowledgement(&read(&ENOAD.replace("Vaskovic", "&lt;?&amp;").replace("18:30", ""))));
    validate(&schema, &Acknowledgement { message: "0a".into(), error: "a: b".into(), ..Default::default() }.to_xml());
}
