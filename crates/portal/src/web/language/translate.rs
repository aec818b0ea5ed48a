//! What templates translate with. A text that the page's catalogue lacks stays English.

use std::sync::Arc;

use minijinja::value::Rest;
use minijinja::{Environment, HtmlEscape, State, Value};
use model::base::wording::plain_answer;
use model::screening::primary::Cause;
use model::screening::verdict::Flag;

use super::Languages;
use super::catalogue::Catalogue;
use crate::web::labels::label;
use crate::web::wording::verdict_reason;

pub fn add_to(environment: &mut Environment<'static>, languages: &Arc<Languages>) {
    let all = languages.clone();
    environment.add_function("t", move |state: &State<'_, '_>, english: Option<&str>, values: Rest<Value>| {
        let english = english.unwrap_or_default();
        fill(of_page(&all, state).map_or(english, |it| it.text(english)), &values)
    });
    let all = languages.clone();
    environment.add_filter("label", move |state: &State<'_, '_>, code: Option<&str>| {
        let english = label(code.unwrap_or_default());
        of_page(&all, state).and_then(|it| it.texts.get(&english)).cloned().unwrap_or(english)
    });
    let all = languages.clone();
    environment.add_filter("verdict_reason", move |state: &State<'_, '_>, reason: Option<&str>| {
        let reason = reason.unwrap_or_default();
        // A case's reason has one line for each finding.
        let each =
            |catalogue: &Catalogue| reason.split("; ").map(|line| catalogue.reason(line)).collect::<Option<Vec<_>>>();
        let translated = of_page(&all, state).and_then(|it| it.reason(reason).or_else(|| Some(each(it)?.join("; "))));
        translated.unwrap_or_else(|| verdict_reason(reason))
    });
    let all = languages.clone();
    environment.add_filter("message", move |state: &State<'_, '_>, english: Option<&str>| {
        let english = english.unwrap_or_default();
        of_page(&all, state).and_then(|it| it.message(english)).unwrap_or_else(|| english.to_owned())
    });
    environment.add_filter("bdi", |value: Value| Value::from_safe_string(format!("<bdi>{}</bdi>", as_html(&value))));
}

fn of_page<'a>(languages: &'a Languages, state: &State<'_, '_>) -> Option<&'a Catalogue> {
    let code = state.lookup("page_language")?;
    languages.0.get(code.as_str()?)
}

impl Catalogue {
    fn text<'a>(&'a self, english: &'a str) -> &'a str {
        self.texts.get(english).map_or(english, String::as_str)
    }

    /// Translates the main reason of a verdict or case. Neither carries that reason's code, so the code is looked up by
    /// the fixed English text that the node sends.
    fn reason(&self, english: &str) -> Option<String> {
        if let Some(rest) = english.strip_suffix("; not fully checked") {
            return Some(substitute(self.text("{0}; not fully checked"), &[self.reason(rest)?]));
        }
        if let Some((line, count)) = english.strip_suffix(" more)").and_then(|it| it.rsplit_once(" (and ")) {
            let text =
                if count == "1" { "{0}, and 1 more reason to refer" } else { "{0}, and {1} more reasons to refer" };
            return Some(substitute(self.text(text), &[self.reason(line)?, count.to_owned()]));
        }
        let is_this = |line: &str| line == english || plain_answer(line) == english;
        let translated = lines().find(|(_, line)| is_this(line)).and_then(|(code, _)| self.reasons.get(code));
        translated.or_else(|| self.texts.get(english)).cloned()
    }
}

/// The code and English line of every reason.
fn lines() -> impl Iterator<Item = (&'static str, &'static str)> {
    let causes = Cause::ALL.iter().map(|it| (it.code(), it.rule().line));
    causes.chain(Flag::ALL.iter().map(|it| (it.code(), it.line())))
}

fn as_text(value: &Value) -> String {
    if value.is_none() || value.is_undefined() { String::new() } else { value.to_string() }
}

fn as_html(value: &Value) -> String {
    if value.is_safe() { as_text(value) } else { HtmlEscape(&as_text(value)).to_string() }
}

/// Fills the placeholders of `text`. If any value is safe HTML, the result is too, and the text and the other values
/// are escaped here. Otherwise the result is plain text.
fn fill(text: &str, values: &[Value]) -> Value {
    if values.iter().any(Value::is_safe) {
        Value::from_safe_string(substitute(&HtmlEscape(text).to_string(), &Vec::from_iter(values.iter().map(as_html))))
    } else {
        Value::from(substitute(text, &Vec::from_iter(values.iter().map(as_text))))
    }
}

/// Replaces `{0}`, `{1}` and so on in one pass, so that braces in a value stay as they are.
pub(super) fn substitute(text: &str, values: &[String]) -> String {
    let mut pieces = text.split('{');
    let mut filled = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let found =
            piece.split_once('}').and_then(|(index, rest)| Some((values.get(index.parse::<usize>().ok()?)?, rest)));
        let (value, rest) = found.map_or(("{", piece), |(value, rest)| (value.as_str(), rest));
        filled.push_str(value);
        filled.push_str(rest);
    }
    filled
}

#[cfg(test)]
mod tests {
    use minijinja::AutoEscape;
    use serde_json::json;

    use super::*;

    fn render(language: &str, source: &str, value: &str) -> String {
        let mut environment = Environment::new();
        environment.set_auto_escape_callback(|_| AutoEscape::Html);
        add_to(&mut environment, &Arc::new(Languages::shipped()));
        environment.render_str(source, json!({ "page_language": language, "value": value })).expect("renders")
    }

    #[test]
    fn a_text_is_translated_and_its_values_stay_text() {
        let source = r#"{{ t("Lane {0}, {1}", value, "inbound"|label) }}. {{ t("Vehicle {0}", value|bdi) }}. {{ t("New {0}", none) }}"#;
        assert_eq!(
            render("es", source, "<b>{1}"),
            "Carril &lt;b&gt;{1}, Entrada. Vehículo <bdi>&lt;b&gt;{1}</bdi>. New "
        );
        assert_eq!(render("en", source, "Lane"), "Lane Lane, Inbound. Vehicle <bdi>Lane</bdi>. New ");
    }

    #[test]
    fn a_message_is_escaped_and_stays_english_if_it_is_not_known() {
        let message = |language: &str, english: &str| render(language, "{{ value|message }}", english);
        let line = "Needs a visa: <b> is revoked";
        assert_eq!(message("es", line), "Necesita un visado: el documento &lt;b&gt; está revocado");
        assert_eq!(message("en", line), "Needs a visa: &lt;b&gt; is revoked");
        assert_eq!(message("es", "Needs a newer paper"), "Needs a newer paper");
    }

    #[test]
    fn a_reason_is_translated_by_its_code_or_stays_english() {
        let reason = |language: &str, english: &str| render(language, "{{ value|verdict_reason }}", english);
        assert_eq!(reason("es", "Lookout match"), "Un señalamiento indica derivar");
        let stolen = "The document is reported stolen (and 2 more); not fully checked";
        assert_eq!(
            reason("es", stolen),
            "El documento consta como robado, y 2 motivos más para derivar; comprobación incompleta"
        );
        assert_eq!(
            reason("en", stolen),
            "The document is reported stolen, and 2 more reasons to refer; not fully checked"
        );
        assert_eq!(reason("fr", Flag::VisaExpired.line()), "Le visa a expiré");
        assert_eq!(reason("fr", &[Flag::VisaExpired.line(); 2].join("; ")), "Le visa a expiré; Le visa a expiré");
        assert_eq!(reason("fr", "A newer finding (and 1 more)"), "A newer finding, and 1 more reason to refer");
        for code in Languages::shipped().0["es"].reasons.keys() {
            assert!(lines().any(|(known, _)| known == code), "{code}");
        }
    }
}
