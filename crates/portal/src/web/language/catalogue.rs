//! Catalogues: for each language, the translations of English texts, verdict reasons and messages.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::ENGLISH;

const SHIPPED: [(&str, &str); 2] =
    [("es", include_str!("../../../languages/es.json")), ("fr", include_str!("../../../languages/fr.json"))];
const FILE_BYTES_MAX: u64 = 1 << 20;
const LANGUAGES_MAX: usize = 32;
const CODE_CHARS_MAX: usize = 16;

/// Why an operator's catalogues cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{}: {fault}", .path.display())]
pub struct LanguageError {
    path: PathBuf,
    fault: Fault,
}

#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("the file is larger than 1 MiB")]
    TooLarge,
    #[error("there are too many languages")]
    TooMany,
    #[error("name the file after a language other than English, such as de.json or pt-BR.json")]
    Code,
    #[error("a new language needs a name")]
    Unnamed,
    #[error("the translation of {0:?} is empty or has other placeholders")]
    Translation(String),
}

type Texts = BTreeMap<String, String>;

/// One language, as its file has it.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Catalogue {
    /// The language's name in that language, such as `Español`.
    pub name: String,
    pub is_by_machine: Option<bool>,
    /// By English text.
    pub texts: Texts,
    /// By English text. Every translated page carries these for its scripts.
    pub scripts: Texts,
    /// By the code of a verdict's reason.
    pub reasons: Texts,
    /// By the English form of a message or of one of its clauses.
    pub messages: Texts,
}

/// The catalogues, by language code in lower case.
#[derive(Default)]
pub struct Languages(pub(super) BTreeMap<String, Catalogue>);

impl Languages {
    /// Spanish and French. A unit test shows that both load.
    pub fn shipped() -> Self {
        let mut languages = Self::default();
        for (code, json) in SHIPPED {
            if let Err(fault) = languages.add(code, json) {
                tracing::warn!(code, %fault, "a built-in language was not loaded");
            }
        }
        languages
    }

    /// The shipped languages, with each `CODE.json` of a folder laid over them.
    pub fn with_folder(folder: &Path) -> Result<Self, LanguageError> {
        let mut languages = Self::shipped();
        let unreadable = |error: std::io::Error| LanguageError { path: folder.into(), fault: error.into() };
        for entry in std::fs::read_dir(folder).map_err(unreadable)? {
            let path = entry.map_err(unreadable)?.path();
            if path.extension().is_some_and(|it| it == "json")
                && let Err(fault) = languages.add_file(&path)
            {
                return Err(LanguageError { path, fault });
            }
        }
        Ok(languages)
    }

    fn add_file(&mut self, path: &Path) -> Result<(), Fault> {
        let mut json = String::new();
        if std::fs::File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_string(&mut json)? as u64 > FILE_BYTES_MAX {
            return Err(Fault::TooLarge);
        }
        self.add(&path.file_stem().unwrap_or_default().to_string_lossy(), &json)
    }

    fn add(&mut self, code: &str, json: &str) -> Result<(), Fault> {
        let code = code.to_ascii_lowercase();
        let is_code = (2..=CODE_CHARS_MAX).contains(&code.len())
            && code.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
        if !is_code || code == ENGLISH {
            return Err(Fault::Code);
        }
        let added: Catalogue = serde_json::from_str(json)?;
        for (key, text) in added.texts.iter().chain(&added.scripts).chain(&added.reasons).chain(&added.messages) {
            if text.trim().is_empty() || placeholders(key) != placeholders(text) {
                return Err(Fault::Translation(key.clone()));
            }
        }
        if !self.0.contains_key(&code) {
            if added.name.is_empty() {
                return Err(Fault::Unnamed);
            }
            if self.0.len() >= LANGUAGES_MAX {
                return Err(Fault::TooMany);
            }
        }
        let catalogue = self.0.entry(code).or_default();
        if !added.name.is_empty() {
            catalogue.name = added.name;
        }
        catalogue.is_by_machine = added.is_by_machine.or(catalogue.is_by_machine);
        catalogue.texts.extend(added.texts);
        catalogue.scripts.extend(added.scripts);
        catalogue.reasons.extend(added.reasons);
        catalogue.messages.extend(added.messages);
        Ok(())
    }
}

/// The placeholders of a text: the parts in braces.
fn placeholders(text: &str) -> BTreeSet<&str> {
    text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0)).collect()
}

#[cfg(test)]
mod tests {
    use include_dir::{Dir, include_dir};

    use super::*;

    /// The texts that the files of a folder pass to `t`.
    fn used(folder: &Dir<'_>) -> BTreeSet<String> {
        let mut keys = BTreeSet::from_iter(folder.dirs().flat_map(used));
        let is_source = |path: &Path| path.extension().is_some_and(|it| it == "html" || it == "js");
        for source in folder.files().filter(|file| is_source(file.path())).filter_map(|file| file.contents_utf8()) {
            for (at, call) in source.match_indices("t(\"") {
                if !source[..at].ends_with(|letter: char| letter.is_alphanumeric() || letter == '_') {
                    keys.extend(source[at + call.len()..].split('"').next().map(str::to_owned));
                }
            }
        }
        keys
    }

    #[test]
    fn every_text_that_is_used_has_a_translation_with_the_same_placeholders() {
        const TEMPLATES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/templates");
        const ASSETS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/assets");
        let (of_pages, of_scripts) = (used(&TEMPLATES), used(&ASSETS));
        assert!(of_pages.contains("Party of {0}") && of_scripts.contains("Loading photograph"));
        let mut languages = Languages::default();
        for (code, json) in SHIPPED {
            languages.add(code, json).expect(code);
            let catalogue = &languages.0[code];
            assert_eq!(catalogue.is_by_machine, Some(true));
            for (keys, texts) in [(&of_pages, &catalogue.texts), (&of_scripts, &catalogue.scripts)] {
                for key in keys {
                    assert_eq!(texts.get(key).map(|text| placeholders(text)), Some(placeholders(key)), "{code}: {key}");
                }
            }
        }
        // Codes and labels are translated at run time, so `used` cannot find them in the sources. Check at least that
        // both languages have the same keys.
        let (spanish, french) = (&languages.0["es"], &languages.0["fr"]);
        assert!(spanish.texts.keys().eq(french.texts.keys()) && spanish.reasons.keys().eq(french.reasons.keys()));
    }

    #[test]
    fn an_operator_replaces_texts_and_adds_languages() {
        let mut languages = Languages::shipped();
        languages.add("es", r#"{"is_by_machine": false, "texts": {"Lane": "Garita"}}"#).expect("replaces");
        languages.add("pt-BR", r#"{"name": "Português", "texts": {"Lane": "Faixa"}}"#).expect("adds");
        let spanish = &languages.0["es"];
        assert_eq!([&spanish.name, &spanish.texts["Lane"], &spanish.texts["Age"]], ["Español", "Garita", "Edad"]);
        assert_eq!(spanish.is_by_machine, Some(false));
        assert_eq!(languages.0["pt-br"].texts["Lane"], "Faixa");
    }

    #[test]
    fn a_faulty_catalogue_is_refused() {
        for (code, json, fault) in [
            ("es", r#"{"texts": {"Lane {0}": "Carril"}}"#, "other placeholders"),
            ("es", r#"{"messages": {"Entry unknown: {gap}": "No se sabe"}}"#, "other placeholders"),
            ("es", r#"{"reasons": {"lookout": " "}}"#, "is empty"),
            ("es", r#"{"text": {}}"#, "unknown field"),
            ("de", "{}", "needs a name"),
            ("en", "{}", "other than English"),
        ] {
            let error = Languages::shipped().add(code, json).expect_err(json).to_string();
            assert!(error.contains(fault), "{error}");
        }
    }
}
