//! Checks our requests and our test server against the published description, and reads a real reply.

use std::path::{Path, PathBuf};
use std::process::Command;

use lists::interpol::{Service, crawl};
use serde_json::{Value, json};

use super::server::{Notice, Server};
use super::{crawled, many, read};

fn outside(path: &str) -> PathBuf {
    Path::new(&std::env::var_os("PORTCULLIS_OUTSIDE").expect("PORTCULLIS_OUTSIDE is set")).join(path)
}

/// `openapi.yaml` as JSON. Needs Python with PyYAML.
fn description() -> Value {
    let script = "import json, sys, yaml; json.dump(yaml.safe_load(open(sys.argv[1])), sys.stdout, default=str)";
    let file = outside("bundesAPI+interpol-api/openapi.yaml");
    let output = Command::new("python3").args(["-c", script]).arg(file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Asserts that a value has the schema's type, and no field that the schema lacks.
fn conforms(value: &Value, schema: &Value) {
    match (schema["type"].as_str(), value) {
        (Some("object"), Value::Object(fields)) => {
            fields.iter().for_each(|(name, field)| conforms(field, &schema["properties"][name]))
        }
        (Some("array"), Value::Array(items)) => items.iter().for_each(|item| conforms(item, &schema["items"])),
        (Some("string"), Value::String(_)) => {
            assert!(schema["enum"].as_array().is_none_or(|all| all.contains(value)), "{value}")
        }
        (Some("integer"), Value::Number(number)) if number.is_i64() => {}
        _ => panic!("{value} is not described by {schema}"),
    }
}

fn fits(template: &str, path: &str) -> bool {
    template.split('/').count() == path.split('/').count()
        && template.split('/').zip(path.split('/')).all(|(wanted, part)| wanted == part || wanted.starts_with('{'))
}

#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_requests_and_replies_follow_the_published_description() {
    let description = description();
    let schemas = &description["components"]["schemas"];
    for (kind, details) in [("red", "RedNoticeDetail"), ("yellow", "YellowNoticeDetail"), ("un", "UNNoticeDetail")] {
        // A notice without an age or a letter makes the search try every filter.
        let server = Server::start([many(), vec![Notice { age: None, ..Notice::new(999, "1", "2") }]].concat());
        crawled(&server, kind);
        for (target, body) in &server.state().log {
            let (path, query) = target.split_once('?').unwrap_or((target.as_str(), ""));
            let described = description["paths"].as_object().unwrap().iter().find(|(it, _)| fits(it, path));
            let call = &described.expect(target).1["get"];
            for (name, value) in query.split('&').filter_map(|term| term.split_once('=')) {
                let parameter = call["parameters"].as_array().unwrap().iter().find(|it| it["name"] == name);
                let schema = &parameter.expect(target)["schema"];
                let is_number = schema["type"] == "integer";
                conforms(&if is_number { json!(value.parse::<u32>().unwrap()) } else { json!(value) }, schema);
            }
            // The description has two slips: it gives UN details the yellow schema, and the results as texts.
            let named = call["responses"]["200"]["content"]["application/json"]["schema"]["$ref"].as_str().unwrap();
            let name = if named.ends_with("Detail") { details } else { named.rsplit('/').next().unwrap() };
            let mut schema = schemas[name].clone();
            if name.ends_with("Notices") {
                schema["properties"]["_embedded"]["properties"]["notices"]["items"] = schemas[details].clone();
            }
            conforms(&serde_json::from_slice::<Value>(body).unwrap(), &schema);
        }
    }
}

/// The sample is a page of results. Each result stands in for its details, which begin with the same fields.
#[test]
#[ignore = "needs PORTCULLIS_OUTSIDE"]
fn outside_a_real_page_of_red_notices_is_read() {
    let file = outside("kelsonbatista+trybe-10-react-interpol/interpol/src/data/index.js");
    let text = std::fs::read_to_string(file).unwrap();
    let mut page: Value = serde_json::from_str(&text[text.find('{').unwrap()..=text.rfind('}').unwrap()]).unwrap();
    let notices = page["_embedded"]["notices"].as_array().unwrap().clone();
    page["total"] = json!(notices.len());
    let replay = |url: &str| {
        let notice = notices.iter().find(|notice| notice["_links"]["self"]["href"] == url);
        let reply = if url.contains('?') { Some(&page) } else { notice };
        reply.map(|reply| reply.to_string().into_bytes()).ok_or("is not in the sample")
    };
    let crawl = crawl(&Service::at("https://ws-public.interpol.int/notices/v1/red").unwrap(), replay).unwrap();
    let (lookouts, _) = read(&crawl);
    assert_eq!((crawl.gap, lookouts.len()), (None, 20));
    for notice in &notices {
        let field = |name: &str| notice[name].as_str().unwrap();
        let name = format!("{} {}", field("forename"), field("name"));
        let lookout = lookouts.iter().find(|lookout| lookout.display_name() == name).expect(&name);
        assert_eq!(lookout.birth_dates[0].to_string(), field("date_of_birth").replace('/', "-"));
        assert_eq!(lookout.countries[0].code.len(), 3);
    }
}
