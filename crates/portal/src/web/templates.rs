//! The embedded templates. Every value is escaped for HTML.

use std::path::PathBuf;

use include_dir::{Dir, include_dir};
use minijinja::{AutoEscape, Environment, UndefinedBehavior};
use serde_json::Value;

use super::Error;

static EMBEDDED: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/templates");

pub struct Templates {
    environment: Environment<'static>,
    live: Option<PathBuf>,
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
        environment.add_filter("sentence", |text: Option<&str>| sentence(text.unwrap_or_default()));
        environment
            .add_filter("label", |code: Option<&str>| sentence(&code.unwrap_or_default().replace(['-', '_'], " ")));
        environment.add_filter("percent", |score: Option<f64>| format!("{:.0}%", 100.0 * score.unwrap_or_default()));
        Self { environment, live }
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

/// Capitalises the first letter and leaves the rest.
fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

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
