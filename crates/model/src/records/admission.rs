//! Classes of admission: which class a traveller gets, who gets an I-94, and for how long.
//!
//! The rules of a class are fields of the table `classes-of-admission`. The built-in exemptions are those of
//! 8 CFR 235.1(h)(1).

use std::collections::BTreeMap;

use crate::base::error::Invalid;
use crate::base::ids::RecordId;
use crate::identity::country;
use crate::records::case::Day;
use crate::records::case::i94::{AdmitUntil, Form, I94};
use crate::records::crossing::{Crossing, Direction};
use crate::records::disposition::Disposition::{self, Admitted, Departed, Paroled};
use crate::records::stay_limit::StayLimit;

/// The built-in classes. Each line has the code, the [`FIELDS`], and the text.
const BUILT_IN: &str = include_str!("../../data/classes-of-admission.csv");
const FIELDS: [&str; 5] = ["i94-form", "i94-term", "i94-exempt", "nationalities", "visa-classes"];
/// A field that no built-in class has.
const STAY_LIMIT: &str = "stay-limit";
/// The value that clears a built-in field.
const NONE: &str = "none";

const UNITED_STATES: &str = "USA";
const CITIZEN: &str = "USC";
const PAROLEE: &str = "PAR";

type Fields = [(&'static str, &'static str); FIELDS.len()];

/// The code, text and fields of each built-in class.
pub(crate) fn built_in_classes() -> impl Iterator<Item = (&'static str, &'static str, Fields)> {
    BUILT_IN.lines().filter_map(|line| {
        let mut cells = line.splitn(FIELDS.len() + 2, ',');
        let code = cells.next()?;
        let fields = FIELDS.map(|name| (name, cells.next().unwrap_or_default()));
        Some((code, cells.next()?, fields))
    })
}

/// Whether a disposition lets the traveller cross.
pub fn passes(disposition: &str) -> bool {
    matches!(Disposition::of(disposition), Admitted | Paroled | Departed)
}

/// Whether the traveller of a crossing entered the country.
pub fn is_entry(crossing: &Crossing) -> bool {
    crossing.direction == Direction::Inbound && matches!(crossing.decided(), Admitted | Paroled)
}

/// Whether the traveller of a crossing was paroled, which is an officer's discretion outside the entry rules.
#[doc(hidden)]
pub fn is_parole(crossing: &Crossing) -> bool {
    crossing.decided() == Paroled
}

/// The class that a nationality implies in the United States.
pub fn class_of_nationality(nationality: &str) -> Option<&'static str> {
    (country::code_of(nationality) == Some(UNITED_STATES)).then_some(CITIZEN)
}

/// The state whose border the installation serves. The class `USC` exists only in the United States; elsewhere the
/// entry rules give every traveller's class.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Home {
    UnitedStates,
    Elsewhere,
}

impl Home {
    /// Whether a national of this country enters as `USC`, with no I-94 and no stay to count.
    pub fn has_citizen(self, nationality: Option<&str>) -> bool {
        self == Self::UnitedStates && nationality.and_then(class_of_nationality).is_some()
    }

    fn admits_citizen(self, crossing: &Crossing) -> bool {
        self == Self::UnitedStates && is_entry(crossing) && crossing.nationality.as_deref() == Some(UNITED_STATES)
    }

    /// Gives an entering citizen or parolee their class.
    pub fn settle_class(self, crossing: &mut Crossing) -> Option<ClassFault> {
        if !is_entry(crossing) {
            return None;
        }
        if self.admits_citizen(crossing) {
            let given = crossing.class_of_admission.replace(CITIZEN.into());
            return given.filter(|class| !class.eq_ignore_ascii_case(CITIZEN)).map(|_| ClassFault::NotForCitizens);
        }
        if is_parole(crossing) {
            crossing.class_of_admission.get_or_insert_with(|| PAROLEE.into());
        }
        match &crossing.class_of_admission {
            None => Some(ClassFault::Missing),
            Some(class) if class.eq_ignore_ascii_case(CITIZEN) && crossing.nationality.is_some() => {
                Some(ClassFault::OnlyForCitizens)
            }
            Some(_) => None,
        }
    }
}

/// Whether a crossing is that of a US national who was not admitted as a visitor.
#[doc(hidden)]
pub fn is_of_citizen(crossing: &Crossing) -> bool {
    Home::UnitedStates.has_citizen(crossing.nationality.as_deref())
        && crossing.class_of_admission.as_deref().is_none_or(|class| class.eq_ignore_ascii_case(CITIZEN))
}

/// The first field that an I-94 needs and a crossing lacks. Without it, a departure or an overstay may not be matched.
pub fn missing_for_i94(crossing: &Crossing) -> Option<&'static str> {
    let fields = [
        ("name", crossing.name.is_some()),
        ("birth_date", crossing.birth_date.is_some()),
        ("nationality", crossing.nationality.is_some()),
        ("document", crossing.document.is_some()),
    ];
    fields.into_iter().find(|(_, is_given)| !is_given).map(|(field, _)| field)
}

/// What is wrong with the class that an officer gave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClassFault {
    Missing,
    /// A citizen was given a visitor's class. The crossing now has the citizens' class.
    NotForCitizens,
    /// A national of another country was given the citizens' class.
    OnlyForCitizens,
}

impl ClassFault {
    /// The error for a caller who can still correct the class.
    pub fn error(self) -> Invalid {
        let reason = match self {
            Self::Missing => "is missing: choose the class in which this traveller is admitted",
            Self::NotForCitizens => "must be USC for a citizen of the United States",
            Self::OnlyForCitizens => {
                "USC is only for citizens of the United States; give a dual citizen the nationality USA"
            }
        };
        Invalid::new("class_of_admission", reason.into())
    }

    /// The warning for a decision that was recorded anyway.
    pub fn warning(self) -> &'static str {
        match self {
            Self::Missing => "no class of admission was given, so no I-94 is issued",
            Self::NotForCitizens => "a citizen of the United States is admitted as USC, without an I-94",
            Self::OnlyForCitizens => "admitted as USC, without an I-94, although the nationality is not USA",
        }
    }
}

/// Gives a citizen or parolee who enters the United States their class.
pub fn settle_class(crossing: &mut Crossing) -> Option<ClassFault> {
    Home::UnitedStates.settle_class(crossing)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Term {
    Days(u16),
    Months(u8),
    DurationOfStatus,
}

impl Term {
    fn read(text: &str) -> Option<Self> {
        match text.split_once(' ') {
            Some((count, "days" | "day")) => count.parse().ok().filter(|days| *days > 0).map(Self::Days),
            Some((count, "months" | "month")) => count.parse().ok().filter(|months| *months > 0).map(Self::Months),
            _ => text.eq_ignore_ascii_case("D/S").then_some(Self::DurationOfStatus),
        }
    }
}

/// What the table says about one class.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClassRules {
    /// None: nobody in this class gets an I-94.
    form: Option<Form>,
    /// The usual length of stay. `None` if it depends on the traveller's petition or programme.
    term: Option<Term>,
    /// The nationalities that get an I-94 only if the officer sets a term.
    exempt: Vec<&'static str>,
    /// The nationalities that the class is limited to; empty for all.
    nationalities: Vec<&'static str>,
    /// The classes of visa that allow an admission in this class; empty if it takes no visa.
    visa_classes: Vec<String>,
    limit: Option<StayLimit>,
}

/// The class codes in a text such as `B-1/B-2`, in upper case and without hyphens.
pub(crate) fn classes_in(text: &str) -> impl Iterator<Item = String> {
    text.split(['/', ',', ' ']).map(|class| class.replace('-', "").to_ascii_uppercase()).filter(|it| !it.is_empty())
}

impl ClassRules {
    /// Reads the fields of a class. One that is missing has the value of the built-in class with that code.
    pub fn read(code: &str, fields: &BTreeMap<String, String>) -> Result<Self, Invalid> {
        let built_in = built_in_classes().find(|(known, ..)| known.eq_ignore_ascii_case(code));
        let defaults = built_in.map_or(FIELDS.map(|name| (name, "")), |(.., fields)| fields);
        let [form, term, exempt, nationalities, visas] =
            defaults.map(|(name, default)| (name, fields.get(name).map_or(default, |value| value.trim())));
        let countries = |(name, list): (&str, &str)| {
            let unknown = || Invalid::new(name, "expected country codes separated by spaces, or none".into());
            let codes = list.split_whitespace().filter(|code| *code != NONE);
            codes.map(|code| country::code_of(code).ok_or_else(unknown)).collect::<Result<Vec<_>, _>>()
        };
        let wrong = |name: &str, expected: &str| Invalid::new(name, format!("expected {expected} or none"));
        let limit = match fields.get(STAY_LIMIT).map_or(NONE, |value| value.trim()) {
            "" | NONE => None,
            text => Some(StayLimit::read(text).ok_or_else(|| wrong(STAY_LIMIT, "a limit such as `90 days in 180`,"))?),
        };
        Ok(Self {
            form: match form.1 {
                "" => Some(Form::Standard),
                NONE => None,
                code => Some(Form::from_code(code).ok_or_else(|| wrong(form.0, "i-94, i-94w, i-95"))?),
            },
            term: match term.1 {
                "" | NONE => limit.and_then(|it| u16::try_from(it.days).ok()).map(Term::Days),
                text => Some(Term::read(text).ok_or_else(|| wrong(term.0, "`90 days`, `6 months`, D/S"))?),
            },
            exempt: countries(exempt)?,
            nationalities: countries(nationalities)?,
            visa_classes: match visas.1 {
                "" => classes_in(code).collect(),
                NONE => Vec::new(),
                list => classes_in(list).collect(),
            },
            limit,
        })
    }

    /// The rules of a class in the built-in table. Any other class gets an I-94 without a usual term.
    pub fn built_in(code: &str) -> Self {
        Self::read(code, &BTreeMap::new()).unwrap_or_else(|_| Self {
            form: Some(Form::Standard),
            term: None,
            exempt: Vec::new(),
            nationalities: Vec::new(),
            visa_classes: classes_in(code).collect(),
            limit: None,
        })
    }

    /// The names of the fields in which `next`, a new version of these rules, lets a traveller enter or stay more
    /// easily.
    pub(crate) fn loosened_by(&self, next: &Self) -> Vec<&'static str> {
        // To compare terms in days with terms in months, compute the last day of a stay that begins on 2000-01-01, in a
        // leap year. A class without a term counts as the longest.
        let days = |rules: &Self| match rules.usual_term(Day(10_957)) {
            Some(AdmitUntil::Day(day)) => day.0,
            _ => u32::MAX,
        };
        fn adds<T: PartialEq>(before: &[T], after: &[T]) -> bool {
            after.iter().any(|it| !before.contains(it))
        }
        /// An empty list allows everything.
        fn widens<T: PartialEq>(before: &[T], after: &[T]) -> bool {
            !before.is_empty() && (after.is_empty() || adds(before, after))
        }
        let allows_more =
            |limit: StayLimit| next.limit.is_none_or(|it| it.days > limit.days || it.window < limit.window);
        let [form, term, exempt, nationalities, visas] = FIELDS;
        let loosened = [
            (form, self.form.is_some() && next.form.is_none()),
            (term, self.form.is_some() && days(next) > days(self)),
            (exempt, adds(&self.exempt, &next.exempt)),
            (nationalities, widens(&self.nationalities, &next.nationalities)),
            (visas, widens(&self.visa_classes, &next.visa_classes)),
            (STAY_LIMIT, self.limit.is_some_and(allows_more)),
        ];
        loosened.into_iter().filter_map(|(field, is_looser)| is_looser.then_some(field)).collect()
    }

    /// The limit on the days of all stays in this class.
    pub fn stay_limit(&self) -> Option<StayLimit> {
        self.limit
    }

    /// Whether an admission in this class uses a visa that the traveller shows.
    pub fn takes_visa(&self) -> bool {
        !self.visa_classes.is_empty()
    }

    /// Whether a visa of a class such as `B1/B2` allows an admission in this class.
    pub fn fits_visa(&self, visa_class: &str) -> bool {
        self.fits_any(&Vec::from_iter(classes_in(visa_class)))
    }

    /// The same for the classes that [`classes_in`] found.
    pub(crate) fn fits_any(&self, visa_classes: &[String]) -> bool {
        visa_classes.iter().any(|class| self.visa_classes.contains(class))
    }

    /// Whether a national of this country can have the class.
    pub(crate) fn is_open_to(&self, nationality: &str) -> bool {
        self.nationalities.is_empty() || self.nationalities.contains(&nationality)
    }

    /// The usual end of a stay, counting the day of arrival.
    pub fn usual_term(&self, arrived: Day) -> Option<AdmitUntil> {
        let after_last = match self.term? {
            Term::DurationOfStatus => return Some(AdmitUntil::DurationOfStatus(())),
            Term::Days(days) => arrived.plus(days.into()),
            Term::Months(months) => arrived.plus_months(months),
        };
        Some(AdmitUntil::Day(Day(after_last.0.saturating_sub(1))))
    }

    /// The I-94 that a crossing in this class calls for. `until` is the officer's own term, and `arrived` the port's date.
    pub fn i94(
        &self,
        id: RecordId,
        crossing: &Crossing,
        until: Option<AdmitUntil>,
        arrived: Day,
    ) -> Result<Option<I94>, Invalid> {
        self.i94_in(Home::UnitedStates, id, crossing, until, arrived)
    }

    /// As [`Self::i94`], at any state's border.
    #[doc(hidden)]
    pub fn i94_in(
        &self,
        home: Home,
        id: RecordId,
        crossing: &Crossing,
        until: Option<AdmitUntil>,
        arrived: Day,
    ) -> Result<Option<I94>, Invalid> {
        let class = crossing.class_of_admission.as_deref().filter(|_| is_entry(crossing));
        let is_among = |codes: &[&str]| crossing.nationality.as_deref().is_some_and(|own| codes.contains(&own));
        let is_limited = !self.nationalities.is_empty() && crossing.nationality.is_some();
        if class.is_some() && is_limited && !is_among(&self.nationalities) {
            let reason = format!("is only for nationals of {}", self.nationalities.join(", "));
            return Err(Invalid::new("class_of_admission", reason));
        }
        let Some((class, form)) = class.zip(self.form) else {
            let unused = || Invalid::new("admit_until", "requires an inbound admission in a class with an I-94".into());
            return until.map_or(Ok(None), |_| Err(unused()));
        };
        if home.admits_citizen(crossing) || (until.is_none() && is_among(&self.exempt)) {
            return Ok(None);
        }
        let i94 = I94 {
            form,
            arrived,
            class: class.into(),
            until: until.or(self.usual_term(arrived)),
            conveyance: crossing.conveyance.clone().unwrap_or_default(),
            visa: String::new(),
            crossing: Some(id),
            departure: None,
        };
        i94.validate().map(|()| Some(i94))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::base::ids::{PortId, RequestId};
    use crate::records::crossing::Mode;

    pub fn admitted(nationality: &str, class: &str) -> Crossing {
        Crossing {
            encounter: RequestId([1; 16]),
            place: 1,
            port: PortId::new("2504").expect("a code"),
            lane: "4".into(),
            direction: Direction::Inbound,
            mode: Mode::Land,
            name: Some("Ana Ruiz".into()),
            birth_date: "1980-04-05".parse().ok(),
            nationality: Some(nationality.into()).filter(|_| !nationality.is_empty()),
            document: None,
            plate: None,
            conveyance: None,
            disposition: "admitted".into(),
            class_of_admission: Some(class.into()).filter(|_| !class.is_empty()),
            referral: None,
            comment: None,
        }
    }

    /// The form and term, "-" for no I-94, or the field of the error.
    fn issued(rules: &ClassRules, crossing: &Crossing, until: &str) -> String {
        let (arrived, until) = (Day::read("", "2026-01-15").expect("a day"), AdmitUntil::read(until).expect("a term"));
        match rules.i94(RecordId([2; 16]), crossing, until, arrived) {
            Ok(Some(it)) => format!("{} {}", it.form, it.until.map_or("open".into(), |until| until.to_string())),
            Ok(None) => "-".into(),
            Err(error) => error.field,
        }
    }

    #[test]
    fn citizens_residents_and_exempt_visitors_get_no_i94() {
        for (nationality, class, until, expected) in [
            ("FRA", "B2", "", "i-94 2026-07-14"),
            ("FRA", "WT", "", "i-94w 2026-04-14"),
            ("MEX", "B2", "", "i-94 2026-07-14"),
            ("", "B2", "", "i-94 2026-07-14"),
            ("USA", "B2", "D/S", "-"),
            ("MEX", "LPR", "", "-"),
            ("MEX", "LPR", "D/S", "admit_until"),
            ("CAN", "B1", "", "-"),
            ("CAN", "B2", "", "-"),
            ("BMU", "C1", "", "-"),
            ("CAN", "B2", "2026-02-01", "i-94 2026-02-01"),
            ("CAN", "TN", "", "i-94 open"),
            ("CAN", "F1", "", "i-94 D/S"),
            ("MEX", "BCC", "", "-"),
            ("FRA", "BCC", "", "class_of_admission"),
            ("", "BCC", "", "-"),
        ] {
            let result = issued(&ClassRules::built_in(class), &admitted(nationality, class), until);
            assert_eq!(result, expected, "{nationality} {class} {until}");
        }
        assert_eq!(built_in_classes().count(), BUILT_IN.lines().count());
    }

    #[test]
    fn the_table_replaces_built_in_rules_field_by_field() {
        let read = |code, name: &str, value: &str| ClassRules::read(code, &[(name.into(), value.into())].into());
        for (class, name, value, expected) in [
            ("F1", "i94-term", "48 months", "i-94 2030-01-14"),
            ("F1", "i94-term", "none", "i-94 open"),
            ("F1", "remark", "anything", "i-94 D/S"),
            ("B2", "i94-term", "30 days", "-"),
            ("B2", "i94-exempt", "none", "i-94 2026-07-14"),
            ("X9", "i94-form", "none", "-"),
            ("X9", "stay-limit", "10 days in 30", "i-94 2026-01-24"),
        ] {
            let rules = read(class, name, value).expect(value);
            assert_eq!(issued(&rules, &admitted("CAN", class), ""), expected, "{class} {name} {value}");
        }
        for (name, value) in [
            ("i94-term", "0 days"),
            ("i94-term", "6"),
            ("i94-form", "i-99"),
            ("i94-exempt", "CAN ZZZZ"),
            ("stay-limit", "90"),
        ] {
            assert_eq!(read("B2", name, value).expect_err(value).field, name);
        }
    }

    #[test]
    fn a_visa_fits_its_own_classes_and_those_that_the_table_names() {
        for (class, visa, fits) in [
            ("B2", "B1/B2", true),
            ("H1B", "h-1b", true),
            ("D1", "C1/D", true),
            ("BCC", "B1/B2", true),
            ("F1", "B1/B2", false),
            ("WT", "WT", false),
        ] {
            assert_eq!(ClassRules::built_in(class).fits_visa(visa), fits, "{class} {visa}");
        }
        let short_stay = ClassRules::read("X9", &[("visa-classes".into(), "C".into())].into()).expect("valid");
        assert!(short_stay.fits_visa("C") && !short_stay.fits_visa("X9"));
    }

    #[test]
    fn citizens_and_parolees_get_their_class_and_others_need_one() {
        for (nationality, disposition, given, class, fault) in [
            ("USA", "admitted", "", Some("USC"), None),
            ("USA", "admitted", "B2", Some("USC"), Some(ClassFault::NotForCitizens)),
            ("USA", "referred", "", None, None),
            ("FRA", "admitted", "", None, Some(ClassFault::Missing)),
            ("FRA", "admitted", "USC", Some("USC"), Some(ClassFault::OnlyForCitizens)),
            ("", "admitted", "USC", Some("USC"), None),
            ("USA", "paroled", "", Some("USC"), None),
            ("FRA", "paroled", "", Some("PAR"), None),
        ] {
            let mut crossing = Crossing { disposition: disposition.into(), ..admitted(nationality, given) };
            assert_eq!((settle_class(&mut crossing), crossing.class_of_admission.as_deref()), (fault, class));
        }
    }
}
