//! Judges whether a column that is not used may hold a name, number or birth date.

use crate::header::{among, words};
use crate::{Kind, Suspicion, birth_dates, cell, date, harmless, internet, number, wording};

/// A header with one of these words is about something other than the traveller's identity.
const OTHER_THINGS: &str = "flight|airline|carrier|airport|port|hotel|city|town|street|address|country|place|pob|\
    origin|destination|route|seat|cabin|room|gate|deck|phone|telephone|tel|mobile|fax|email|mail|zip|postcode|postal|\
    expiry|expires|expiration|issue|issued|issuing|issuer|sex|gender|class|meal|fare|price|amount|currency|bag|bags|\
    baggage|file|matched|matches|voyage|department|agency|agent|officer|employer";
/// These words mean the same as [`OTHER_THINGS`], unless the header also speaks of a name or document: `Ticket no`, but
/// `Name on ticket`.
const BOOKKEEPING: &str = "ticket|booking|reservation|pnr|locator|order|invoice|ref|reference|row|line|seq|sequence|\
    case|record|remark|remarks|note|notes|comment|comments|bemerkung|reason|purpose|status|type|kind|category|title|\
    salutation|rank|rating|function|duty|transit|embarkation|disembarkation|role|position|occupation|group|from|to|by|arrival|departure|date|time|age|state|region|residence|\
    language|nationality|outcome|score|action|explanation|receipt|list|source|checked";
/// A column with one of these words may name a second traveller.
const COMPANIONS: &str = "accompanied|accompanying|companion|companions|escort|escorted|spouse|partner|guardian|parent|\
    children|infant|infants|dependant|dependants|dependent|dependents|driver|with";
const NAMES: [&str; 7] = ["name", "alias", "nombre", "apellido", "naam", "namn", "navn"];
const DOCUMENTS: &str = "passport|document|doc|visa|permit|licence|license|plate|registration|mrz|ssn|identity|card";
/// Whole values that are not names.
const KEYWORDS: &str = "yes|no|true|false|male|female|adult|child|infant|mr|mrs|ms|passport";
/// Words that mark a remark. Leave out any that also occur in names, such as `the`, `to`, `of`, `will` and `and`.
const REMARK_WORDS: &str = "is|are|was|were|not|for|from|with|without|this|that|please|needs|requires|required|\
    requested|confirmed|cancelled|pending|paid|checked|arrives|arrival|departure|travels|travelling|traveling|\
    flight|seat|meal|luggage|baggage|wheelchair|vegetarian|economy|business|transit";
/// Allows for long chains of given names and particles.
const NAME_WORDS_MAX: usize = 16;
/// The shortest run of consecutive numbers that is taken for a counter. A shorter one may be a family's passports.
const RUN_MIN: u64 = 10;
const WALLET_CHARS: std::ops::RangeInclusive<usize> = 26..=64;

/// What the header and values of a column look like.
#[derive(Default)]
pub(crate) struct Looks {
    /// Whether the column is taken to identify nobody, so that its values are not examined.
    pub(crate) harmless: bool,
    /// Whether the header suggests a row counter. Consecutive values alone do not prove one, since a family's passport
    /// numbers can be consecutive too.
    may_be_counter: bool,
    by_header: Option<Suspicion>,
    /// Whether the column is for the kind of document. People sometimes write the document's number there too.
    is_for_kinds: bool,
    /// Whether the column is for phone or customer numbers ("own numbers"), rather than those of identity documents.
    pub(crate) is_for_own_numbers: bool,
    /// Whether it is for a relative or companion, who may have the traveller's name.
    pub(crate) is_for_others: bool,
    flags: u64,
    /// Cells that are not empty, flags or the numbers that the header announces.
    values: u64,
    names: u64,
    /// Whether any of the `names` has several words, and so cannot be a bare domain such as `example.com.tw`.
    has_full_name: bool,
    /// Cells with only web or e-mail addresses. They are not among `values`.
    addresses: u64,
    numbers: u64,
    old_dates: u64,
    /// Values whose digits are those of the row before plus one, as in a running number.
    successors: u64,
    repeats: u64,
    /// Numbers under a header such as `Customer ID` that are shaped like those of passports.
    passports: u64,
    previous: String,
}

impl Looks {
    pub(crate) fn new(header: &str) -> Self {
        let words = words(header);
        let has = |list| words.iter().any(|word| among(list, word));
        let kind = wording::read(header).map(|it| it.kind);
        let is_named = words.iter().any(|word| NAMES.iter().any(|name| word.contains(name)));
        let by_header = if is_named || kind.is_some_and(Kind::is_name) {
            Some(Suspicion::Name)
        } else if has("birth|dob|born|birthday") || kind == Some(Kind::BirthDate) {
            Some(Suspicion::BirthDate)
        } else {
            (has(DOCUMENTS) || kind == Some(Kind::Document)).then_some(Suspicion::Number)
        };
        // `Passport no and expiry` holds a number, but `Passport expiry` holds none.
        let harmless = match by_header {
            Some(Suspicion::Number) => {
                !has("no|and") && has("type|kind|class|category|status|date|expiry|expires|expiration|issued|until")
            }
            Some(Suspicion::BirthDate) => false,
            Some(Suspicion::Name) => has(OTHER_THINGS) && !has("and|passenger|traveller|traveler|guest|surname"),
            None if has("and") || has(COMPANIONS) || (has("id") && has("state|residence|country")) => false,
            None => has(OTHER_THINGS) || has(BOOKKEEPING) || kind == Some(Kind::Country),
        };
        let may_be_counter = words.last().is_some_and(|word| among("id|key|index", word));
        let is_for_kinds = by_header == Some(Suspicion::Number) && has("type|kind|nature") && !has("no|and");
        let is_for_own_numbers = by_header.is_none() && harmless::announces_own_numbers(&words);
        let is_for_others = has(COMPANIONS) || has("father|mother|son|daughter|child|kin");
        let harmless = harmless && !is_for_kinds && !is_for_own_numbers;
        Self { harmless, is_for_kinds, is_for_own_numbers, is_for_others, may_be_counter, by_header, ..Self::default() }
    }

    /// Updates the counts with the next cell of the column.
    pub(crate) fn add(&mut self, text: &str) {
        if is_like_wallet(text) {
            (self.harmless, self.by_header) = (false, Some(Suspicion::Number));
        }
        if self.harmless || cell::is_placeholder(text, Kind::Name) {
            return;
        }
        let digits = |text: &str| text.replace(|c: char| !c.is_ascii_digit(), "").parse::<u64>().ok();
        let is_successor = digits(text).zip(digits(&self.previous)).is_some_and(|(a, b)| a.abs_diff(b) == 1);
        if self.is_own_number(text) {
            if number::is_like_passport(text) {
                self.passports += 1;
                self.successors += u64::from(is_successor);
                self.previous = text.into();
            }
            return;
        }
        if harmless::is_flag(text) {
            self.flags += 1;
            return;
        }
        let named = internet::without_addresses(text);
        if named.is_empty() && self.by_header.is_none() {
            self.addresses += 1;
            return;
        }
        self.has_full_name |= named.contains(' ') && is_name(&named);
        self.values += 1;
        self.names += u64::from(if self.is_for_own_numbers { harmless::has_name(text) } else { is_name(&named) });
        self.numbers += u64::from(self.fits(Suspicion::Number, text));
        self.old_dates += u64::from(birth_dates::split(text).iter().any(|date| date::is_before(date, 2000)));
        self.successors += u64::from(is_successor);
        self.repeats += u64::from(text == self.previous);
        self.previous = text.chars().take(64).collect();
    }

    /// Notes that the header announces a person or firm.
    pub(crate) fn expect_names(&mut self) {
        (self.harmless, self.is_for_others, self.by_header) = (false, true, Some(Suspicion::Name));
    }

    /// Whether a column of phone or customer numbers may hold passport numbers. A long run of consecutive numbers is
    /// taken for a counter instead.
    pub(crate) fn has_passport_numbers(&self) -> bool {
        self.passports > 0 && (self.passports < RUN_MIN || 2 * self.successors < self.passports)
    }

    pub(crate) fn is_for_births(&self) -> bool {
        self.by_header == Some(Suspicion::BirthDate)
    }

    /// Whether a cell is a yes/no flag in a column that mostly holds flags. In a column of names, `No` and `Si` are
    /// names.
    pub(crate) fn is_flag(&self, text: &str) -> bool {
        self.flags > 0 && self.flags >= self.values && harmless::is_flag(text)
    }

    pub(crate) fn is_own_number(&self, text: &str) -> bool {
        self.is_for_own_numbers && harmless::is_own_number(text)
    }

    /// What the whole column looks like.
    pub(crate) fn suspicion(&self) -> Option<Suspicion> {
        let throughout = |count: u64| self.values > 2 && count + 1 == self.values;
        let others = if self.has_full_name { 0 } else { self.addresses };
        match self.by_header {
            _ if self.values == 0 => None,
            Some(Suspicion::Number) if self.numbers == 0 => None,
            Some(Suspicion::BirthDate) if self.names == self.values => None,
            Some(suspicion) => Some(suspicion),
            None if self.is_for_own_numbers && self.names > 0 => Some(Suspicion::Name),
            None if self.old_dates > 0 => Some(Suspicion::BirthDate),
            None if 2 * self.names >= self.values + others => Some(Suspicion::Name),
            None if (self.may_be_counter && throughout(self.successors)) || throughout(self.repeats) => None,
            None => (self.numbers > 0).then_some(Suspicion::Number),
        }
    }

    /// Whether a cell of a suspicious column holds such a value.
    pub(crate) fn fits(&self, suspicion: Suspicion, text: &str) -> bool {
        match suspicion {
            _ if self.is_own_number(text) => false,
            _ if self.is_flag(text) => false,
            Suspicion::Name => !cell::is_placeholder(text, Kind::Name),
            Suspicion::BirthDate => text.contains(char::is_numeric),
            Suspicion::Number if self.is_for_kinds => number::has_many_digits(text),
            Suspicion::Number if self.by_header.is_none() => number::is_identifier(text),
            Suspicion::Number => text.contains("<<") || text.contains(char::is_numeric) && !date::is_date(text),
        }
    }
}

/// A cryptocurrency wallet may stand under any header: `Address`, `Pay to`.
fn is_like_wallet(text: &str) -> bool {
    WALLET_CHARS.contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
        && text.contains(char::is_numeric)
}

/// Whether a part of a header speaks of something besides a traveller's name, birth date or number.
pub(crate) fn is_about_other_things(text: &str) -> bool {
    let lists = [OTHER_THINGS, BOOKKEEPING, COMPANIONS, "ship|vessel|company|kin|father|mother|maiden|contact"];
    words(text).iter().any(|word| lists.iter().any(|list| among(list, word)))
}

/// Whether a header speaks of a name, birth date or document, or of several things.
pub(crate) fn may_identify(header: &str) -> bool {
    let words = words(header);
    let has = |list| words.iter().any(|word| among(list, word));
    let is_place = has("place|city|town|country|province|region");
    Looks::new(header).by_header.is_some_and(|it| it != Suspicion::BirthDate || !is_place) || has("and|und|et|y|и")
}

/// Whether a text is a remark around a name, such as `Travels with John Smith`.
pub(crate) fn is_sentence(text: &str) -> bool {
    let words = Vec::from_iter(text.split_whitespace().take(NAME_WORDS_MAX + 1));
    let is_remark = |word: &&str| among(REMARK_WORDS, &word.to_lowercase());
    let starts_as_remark = words.first().is_some_and(|it| it.starts_with(char::is_lowercase) || is_remark(it));
    let has_remark = words.iter().any(|word| word.starts_with(char::is_lowercase) && is_remark(word));
    let has_capitals = words.iter().skip(1).any(|word| word.starts_with(char::is_uppercase));
    has_capitals && has_remark && (starts_as_remark || words.contains(&"with"))
}

/// Whether the text could be a name, in any case or script. Codes such as `LHR` and evident remarks are not names.
/// Doubtful text counts as a name, because a missed name could let its row be reported clear.
pub(crate) fn is_name(text: &str) -> bool {
    let is_letter = |c: char| c.is_alphabetic() || c == char::REPLACEMENT_CHARACTER;
    let words: Vec<&str> = text
        .split(|c: char| c.is_whitespace() || ",/;".contains(c))
        .map(|word| word.trim_matches(|c: char| !is_letter(c) && !c.is_numeric()))
        .filter(|word| !word.is_empty())
        .take(NAME_WORDS_MAX + 1)
        .collect();
    let Some(last) = words.last() else { return false };
    let is_code = text.len() == 1 || (text.len() <= 3 && text.bytes().all(|byte| byte.is_ascii_uppercase()));
    // A remark that ends in a capitalised word may name someone: `travels with John Smith`.
    let is_remark =
        last.starts_with(char::is_lowercase) && words.iter().any(|word| among(REMARK_WORDS, &word.to_lowercase()));
    words.len() <= NAME_WORDS_MAX
        && last.starts_with(is_letter)
        && text.chars().all(|c| c.is_alphabetic() || c.is_whitespace() || !c.is_ascii() || ",/;.'`\"()&-".contains(c))
        && !is_code
        && !is_remark
        && !among(KEYWORDS, &text.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suspicion(header: &str, value: &str) -> Option<Suspicion> {
        let mut looks = Looks::new(header);
        looks.add(value);
        looks.suspicion()
    }

    #[test]
    fn names_are_suspected_in_any_case_and_script() {
        for name in [
            "john smith",
            "smith",
            "li",
            "SMITH/JOHN",
            "иван петров",
            "გიორგი ბერიძე",
            "王伟",
            "محمد بن علي",
            "राम शर्मा",
            "Berg, Jan van der",
            "Omar al-Rashid",
            "Hasan 'Ali",
            "Leyla Əli qızı",
            "nguyen the anh",
            "john (jack) smith",
            "maria de los angeles de la cruz y garcia",
            "travels with John Smith",
            "http://a.example Zeltra Ltd",
            "https://a.example (Darko Velimirac)",
        ] {
            assert_eq!(suspicion("Yolcu", name), Some(Suspicion::Name), "{name}");
        }
    }

    #[test]
    fn one_name_among_addresses_is_suspected_and_a_bare_domain_is_not() {
        for (last, expected) in [("www.c.example Bo Roe", Some(Suspicion::Name)), ("example.com.tw", None)] {
            let mut looks = Looks::new("Extra");
            ["www.a.example", "http://b.example", last].into_iter().for_each(|text| looks.add(text));
            assert_eq!(looks.suspicion(), expected, "{last}");
        }
    }

    #[test]
    fn remarks_and_codes_are_not_suspected() {
        for text in ["needs a wheelchair", "Window seat requested.", "2 bags", "al@example.org", "LHR", "x", "yes"] {
            assert_eq!(suspicion("Extra", text), None, "{text}");
        }
        assert_eq!(suspicion("Remarks", "coach party"), None);
    }

    #[test]
    fn birth_dates_in_other_scripts_are_not_taken_for_places() {
        assert_eq!(suspicion("Born", "１９７０年"), Some(Suspicion::BirthDate));
        assert_eq!(suspicion("Born", "oslo"), None);
    }
}
