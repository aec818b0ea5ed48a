//! Recognises a name that is only a form of address: `MRS`, `Herr Dr.`, `Sra.`. Matching does not use these lists.

use std::sync::LazyLock;

use rustc_hash::FxHashSet;

use crate::normalise::tokens::plain;
use crate::tables::frozen::Tables;

/// Forms of address beside those that matching drops. Titles that may be all of a person's name (Sheikh, Khan, King, Don,
/// Lord, Pan, Sri) are left out.
const FORMS: &str = "mstr master mx messrs mmes mses missus misses mrmrs mrmr mrsmrs chd chld inf infant adt doctor \
    herr herrn frau fräulein fraeulein frl hr fr doktor dhr mevr mevrouw mw meneer mijnheer mejuffrouw \
    madame mademoiselle melle mesdames messieurs docteur professeur \
    sr sra srta sres sras señorita senhor senhora senhorita dra doctora doutor doutora profesor profesora \
    sig sigra signor signore signora signorina dott dottssa dottore dottoressa \
    fru frk fröken frøken herra rouva neiti pani paní slečna domnul doamna domnișoara gospođa gđa \
    bapak ibu nyonya encik puan shrimati smt \
    господин госпожа жа пані доктор κύριος κυρία السيد السيدة الآنسة الدكتور آقای خانم מר גברת \
    श्रीमती श्रीमान นาย นาง นางสาว 先生 女士 小姐 太太 夫人 様 さん 씨";
/// Words that add no name to a title: `Mr and Mrs`, `Sig.ra`, `Dipl.-Ing.`, `г-жа`, `MRS TBA`.
const FILLERS: [&str; 16] =
    ["and", "or", "und", "et", "y", "e", "m", "a", "ra", "ssa", "ing", "med", "г", "tba", "tbd", "tbc"];

static PLAIN_FORMS: LazyLock<FxHashSet<String>> = LazyLock::new(|| FORMS.split(' ').map(plain).collect());

/// Whether a name that is already [`plain`] has a title, and no word that could be a person's name.
pub(crate) fn is_only_titles(name: &str, tables: &Tables) -> bool {
    let mut words = name.split([' ', '.', '/', ',']).filter(|word| !word.is_empty() && !FILLERS.contains(word));
    let is_title = |word: &str| tables.is_dropped(word) || PLAIN_FORMS.contains(word);
    words.next().is_some_and(is_title) && words.all(is_title)
}
