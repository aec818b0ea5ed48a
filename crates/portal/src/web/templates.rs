//! The embedded templates. Every value is escaped for HTML.

use std::path::PathBuf;
use std::sync::Arc;

use include_dir::{Dir, include_dir};
use minijinja::{AutoEscape, Environment, UndefinedBehavior};
use model::records::kind::{CaseSpec, RecordKind};
use serde_json::Value;

use super::port_names::PortNames;
use super::{Error, Languages, filters, language, qr};

static EMBEDDED: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/templates");

pub struct Templates {
    environment: Environment<'static>,
    live: Option<PathBuf>,
    pub(super) ports: Arc<PortNames>,
    pub(super) languages: Arc<Languages>,
}

impl Templates {
    pub fn new(live: Option<PathBuf>) -> Self {
        let mut environment = Environment::new();
        environment.set_auto_escape_callback(|_| AutoEscape::Html);
        environment.set_undefined_behavior(UndefinedBehavior::Chainable);
        environment.set_debug(false);
        environment.set_formatter(|out, state, value| {
            if value.is_none() { Ok(()) } else { minijinja::escape_formatter(out, state, value) }
        });
        environment
            .set_loader(|name| Ok(EMBEDDED.get_file(name).and_then(|file| file.contents_utf8()).map(Into::into)));
        filters::add_to(&mut environment);
        environment.add_filter("percent", |score: Option<f64>| format!("{:.0}%", 100.0 * score.unwrap_or_default()));
        environment.add_filter("qr", |text: Option<&str>| minijinja::Value::from_serialize(text.and_then(qr::draw)));
        let ports = Arc::new(PortNames::default());
        let names = ports.clone();
        environment.add_filter("port", move |code: Option<&str>| names.show(code.unwrap_or_default()));
        environment.add_global("case_kinds", case_kinds(|_| true));
        environment.add_global("kinds_with_follow_ups", case_kinds(|spec| spec.has_follow_ups));
        environment.add_global("follow_up_kinds", case_kinds(|spec| spec.can_follow_up));
        let languages = Arc::new(Languages::shipped());
        language::add_to(&mut environment, &languages);
        Self { environment, live, ports, languages }
    }

    pub fn set_languages(&mut self, languages: Languages) {
        self.languages = Arc::new(languages);
        language::add_to(&mut self.environment, &self.languages);
    }

    pub fn render(&self, name: &str, values: &Value) -> Result<String, Error> {
        let reloaded = self.live.as_ref().map(|folder| {
            let mut environment = self.environment.clone();
            environment.set_loader(minijinja::path_loader(folder.join("templates")));
            environment
        });
        let template = reloaded.as_ref().unwrap_or(&self.environment).get_template(name);
        template.and_then(|template| template.render(values)).map_err(|error| {
            let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            Error::internal(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
        })
    }
}

/// The codes of the case kinds whose specification passes a test, so that templates need no lists of their own.
fn case_kinds(test: fn(CaseSpec) -> bool) -> Vec<&'static str> {
    RecordKind::CASES.into_iter().filter(|kind| kind.case_spec().is_some_and(test)).map(RecordKind::code).collect()
}

#[cfg(test)]
mod tests {
    use model::records::work_topic::WorkTopic;

    use super::*;

    #[test]
    fn every_case_kind_has_a_name_and_a_page() {
        let environment = Templates::new(None).environment;
        let source =
            r#"{% import "cases/codes.html" as codes %}{% for code, _ in codes.kinds %}{{ code }} {% endfor %}"#;
        let named = environment.render_str(source, ()).expect("renders");
        for kind in RecordKind::CASES {
            assert!(named.split(' ').any(|code| code == kind.code()), "cases/codes.html lacks {kind}");
            assert!(EMBEDDED.contains(format!("cases/kinds/{kind}.html")), "cases/kinds/{kind}.html is missing");
        }
    }

    #[test]
    fn the_time_macro_shows_the_zone_of_the_page_and_keeps_utc() {
        let environment = Templates::new(None).environment;
        let source = r#"{% import "ui.html" as ui %}{{ ui.time("2027-01-15T03:15:09Z") }}{{ ui.time(none) }}"#;
        let shown = environment.render_str(source, serde_json::json!({ "display_zone": "America/Denver" }));
        assert_eq!(
            shown.expect("renders"),
            r#"<time datetime="2027-01-15T03:15:09Z" title="2027-01-15 03:15 UTC">2027-01-14 20:15 MST</time>"#
        );
    }

    #[test]
    fn safety_cases_come_first_and_the_rest_keep_their_order() {
        let source = r#"{% for it in rows|safety_first("work.safety") %}{{ it.id }}{% endfor %}{{ missing|safety_first("safety")|length }}"#;
        let rows = serde_json::json!({ "rows": [
            { "id": "a", "work": { "safety": 0 } }, { "id": "b", "work": { "safety": 1 } }, { "id": "c" },
            { "id": "d", "work": { "safety": ["armed-and-dangerous"] } }, { "id": "e", "work": { "safety": [] } },
        ] });
        assert_eq!(Templates::new(None).environment.render_str(source, rows).expect("renders"), "bdace0");
    }

    #[test]
    fn the_start_page_marks_a_safety_case_even_on_the_last_flight() {
        let flight = |number: u32| {
            let record =
                serde_json::json!({ "journey": { "number": format!("ZZ{number}"), "arrival": "" }, "counts": {} });
            serde_json::json!({ "flight": record, "work": { "safety": u32::from(number == 7) } })
        };
        let arriving = serde_json::json!({ "flights": Vec::from_iter((1..=7).map(flight)) });
        let desk = serde_json::json!({ "counts": { "flights": { "count": 7 } }, "topics": { "arriving": "flights" }, "arriving": arriving });
        let page =
            Templates::new(None).render("home/arriving.html", &serde_json::json!({ "desk": desk })).expect("renders");
        let positions = ["ZZ7", "Officer safety", "ZZ1"].map(|text| page.find(text).expect(text));
        assert!(positions.is_sorted() && !page.contains("ZZ6"), "{page}");
    }

    #[test]
    fn a_document_has_its_country_in_brackets() {
        let source = r#"{{ "N98636561:USA"|document }}, {{ "X1"|document }}{{ missing|document }}"#;
        let shown = Templates::new(None).environment.render_str(source, ());
        assert_eq!(shown.expect("renders"), "N98636561 (USA), X1");
    }

    #[test]
    fn a_form_can_be_sent_again_after_an_outage_unless_it_has_a_password() {
        let page = |status: u16, password: &str| {
            let values = serde_json::json!({
                "me": { "name": "ann", "locked": true, "functions": [] }, "drafts": { "posted": true },
                "error": { "status": status, "text": "no answer" }, "request_id": "new", "idle_seconds": 600,
                "form": { "password": password }, "form_lists": { "request_id": ["first"], "text": ["<b>"] },
            });
            Templates::new(None).render("error.html", &values).expect("renders")
        };
        let shown = page(503, "");
        for part in ["Send again", r#"name="request_id" value="first""#, r#"name="text" value="&lt;b&gt;""#] {
            assert!(shown.contains(part), "{part}");
        }
        assert!(!page(422, "").contains("Send again") && !page(503, "secret").contains("Send again"));
    }

    #[test]
    fn the_screening_profile_shows_no_port_lane_or_attestation() {
        let page = |name: &str, screening: Value| {
            let functions = Vec::from_iter(model::access::function::Function::ALL.iter().map(|it| it.code()));
            let me = serde_json::json!({ "name": "ann", "station": "2404", "functions": functions });
            let values =
                serde_json::json!({ "me": me, "screening": screening, "jobs": [], "form": {}, "form_lists": {} });
            Templates::new(None).render(name, &values).expect("renders")
        };
        let profile = serde_json::json!({ "agency": "ACME", "station": "no-port" });
        let (border, screening) = (page("accounts/add.html", Value::Null), page("accounts/add.html", profile.clone()));
        for part in [r#"href="/lane""#, r#"href="/flights""#, "port 2404", r#"name="port""#, "Investigation", "attest"]
        {
            assert!(border.contains(part) && !screening.contains(part), "{part}");
        }
        assert!(screening.contains(r#"href="/batch""#) && screening.contains(r#"href="/lists""#));
        assert!(page("sign_in/enrol.html", profile).contains(r#"type="hidden" name="port" value="no-port""#));
    }

    /// The start page's topics need no check, because they come from `WorkTopic` itself.
    #[test]
    fn every_live_topic_is_known() {
        let (mut lists, mut folders) = (Vec::new(), vec![&EMBEDDED]);
        while let Some(folder) = folders.pop() {
            folders.extend(folder.dirs());
            for source in folder.files().filter_map(|file| file.contents_utf8()) {
                let attributes = source.split("data-live=\"").skip(1).filter(|rest| !rest.starts_with("{{"));
                lists.extend(attributes.filter_map(|rest| rest.split('"').next()));
            }
        }
        let queues = EMBEDDED.get_file("supervisor/base.html").and_then(|file| file.contents_utf8()).expect("a file");
        let (by_path, _) = queues.split_once("set topics = {").and_then(|(_, it)| it.split_once('}')).expect("a map");
        lists.extend(by_path.split('"').skip(3).step_by(4));
        assert!(lists.contains(&"late-hits") && lists.contains(&"lookouts expiring"), "{lists:?}");
        for topic in lists.iter().flat_map(|list| list.split(' ')) {
            assert!(WorkTopic::ALL.iter().any(|it| it.code() == topic), "{topic}");
        }
    }

    #[test]
    fn every_template_compiles_and_has_no_inline_script_or_style() {
        let (templates, mut folders) = (Templates::new(None), vec![&EMBEDDED]);
        while let Some(folder) = folders.pop() {
            folders.extend(folder.dirs());
            for name in folder.files().map(|file| file.path().to_string_lossy()) {
                let template = templates.environment.get_template(&name).expect("compiles");
                assert!(
                    !["<script>", "<style", " style=", " onclick="].iter().any(|it| template.source().contains(it)),
                    "{name}"
                );
            }
        }
    }
}
