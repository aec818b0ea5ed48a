//! A card as one printable line. Audit events hold this form, so it must stay readable.

use crate::holder::{add, name_of, number_of};
use crate::{Card, Date, Flaw, Issuer, Sex};

pub(crate) const PREFIX: &str = "AAMVA|";

impl Card {
    /// One line, from which [`crate::read`] gives this card again.
    pub fn condensed(&self) -> String {
        let sex = self.sex.map(|sex| match sex {
            Sex::Female => "F",
            Sex::Male => "M",
            Sex::Unspecified => "X",
        });
        let flaws = Flaw::CODES.iter().filter(|(flaw, _)| self.flaws.contains(flaw));
        let mut parts = Vec::from_iter(self.issuer.map(|issuer| format!("issuer={issuer}")));
        parts.extend(self.is_enhanced.then(|| "enhanced".to_string()));
        parts.extend(self.numbers.iter().map(|number| format!("number={number}")));
        parts.extend(self.names.iter().map(|name| format!("name={name}")));
        parts.extend(self.aliases.iter().map(|alias| format!("alias={alias}")));
        parts.extend(self.is_truncated.then(|| "truncated".to_string()));
        parts.extend(self.birth_date.map(|date| format!("born={date}")));
        parts.extend(self.expiry.map(|date| format!("expires={date}")));
        parts.extend(sex.map(|sex| format!("sex={sex}")));
        parts.extend(flaws.map(|(_, code)| format!("flaw={code}")));
        // The final `end` shows that the line was not truncated.
        format!("{PREFIX}{}|end", parts.join("|"))
    }
}

pub(crate) fn read(text: &str) -> Card {
    let mut card = Card::default();
    let parts = text.strip_prefix(PREFIX).unwrap_or(text);
    let whole = parts.strip_suffix("|end");
    card.flaws.extend(whole.is_none().then_some(Flaw::CutShort));
    for part in whole.unwrap_or(parts).split('|') {
        if apply_part(&mut card, part).is_none() {
            card.flaws.insert(Flaw::Ambiguous);
        }
    }
    card
}

/// Adds a part to the card. `None` if it is not understood, or repeats a field that may occur only once.
fn apply_part(card: &mut Card, part: &str) -> Option<()> {
    fn set_once<T>(field: &mut Option<T>, value: T) -> Option<()> {
        field.replace(value).is_none().then_some(())
    }
    match part.split_once('=').unwrap_or((part, "")) {
        ("issuer", code) => set_once(&mut card.issuer, Issuer::from_code(code)?)?,
        ("enhanced", "") => card.is_enhanced = true,
        ("number", number) => add(&mut card.numbers, number_of(number).filter(|it| it == number)?),
        ("name", name) => add(&mut card.names, name_of(&[name]).filter(|it| it == name)?),
        ("alias", name) => add(&mut card.aliases, name_of(&[name]).filter(|it| it == name)?),
        ("truncated", "") => card.is_truncated = true,
        ("born", date) => set_once(&mut card.birth_date, Date::read(date)?)?,
        ("expires", date) => set_once(&mut card.expiry, Date::read(date)?)?,
        ("sex", code) => set_once(&mut card.sex, Sex::read(code)?)?,
        ("flaw", code) => card.flaws.extend([Flaw::CODES.iter().find(|(_, known)| *known == code)?.0]),
        _ => return None,
    }
    Some(())
}
