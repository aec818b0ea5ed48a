//! What a header that names no field is about.

use crate::header::{among, words};
use crate::header_words::{PARTIES, SUBJECTS};
use crate::{Kind, unused, wording};

/// People and firms, besides the qualifiers of [`crate::header_words`].
const OTHER_PARTIES: &str = "person|people|traveller|traveler|pax|holder|applicant|user|author|artist|actor|player|\
    athlete|winner|laureate|candidate|president|ceo|founder|chairman|manager|officer|agent|agency|broker|employer|\
    representative|signatory|guarantor|sponsor|trustee|ubo|contractor|manufacturer|operator|distributor|exporter|\
    importer|issuer|security|corporation|institution|bank|airline|carrier|vessel|ship|subsidiary|affiliate|companies|\
    suppliers|vendors|passengers|employees|directors|owners|spouse|wife|husband|partner|parent|father|mother|guardian|\
    kin|companion|escort|driver|unternehmen|ehepartner|inhaber|spieler|conjoint|joueur|cónyuge|jugador|compañía|\
    persona|società|bedrijf|leverancier|klient|клиент|пассажир|сотрудник|компания|организация|контрагент|поставщик|\
    получатель|отправитель|владелец|супруг|عميل|شركة|供应商|配偶|取引先|氏|거래처";
const NAME_WORDS: &str = "name|names|full|legal|of|the|s|nom|nombre|nome|naam|du|de|del|des";
/// Words of columns that hold no name, birth date or identifier.
const THINGS: &str = "city|town|street|address|location|headquarters|hq|province|county|district|region|continent|\
    birthplace|hometown|zip|postcode|latitude|longitude|lat|lon|lng|email|url|website|web|link|image|photo|description|\
    summary|biography|motivation|title|salutation|prefix|suffix|job|profession|occupation|sector|industry|segment|\
    ticker|symbol|exchange|product|amount|price|total|balance|salary|revenue|revenues|profit|profits|sales|income|\
    assets|cap|ebitda|volume|quantity|population|height|weight|currency|death|died|deceased|joined|hired|founded|added|\
    created|updated|stadt|ort|wohnort|straße|strasse|adresse|plz|anrede|titel|beruf|branche|betrag|umsatz|beschreibung|\
    ville|rue|civilité|secteur|montant|ciudad|dirección|provincia|importe|descripción|cidade|endereço|logradouro|bairro|cep|titles|città|indirizzo|\
    woonplaats|miasto|adres|şehir|город|адрес|должность|сумма|отрасль|описание|المدينة|العنوان|城市|地址|住址|金额|行业|住所|주소";

/// The subject of a header. The one most likely to hold the row's own name sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    /// The person whom a row is about: `Customer`.
    Subject,
    /// Any person or firm: `Vendor`, `Agent name`, `Parent company`.
    Party,
    Unknown,
    /// Something that identifies no person: `City`, `Ticker`, `Date of death`.
    Thing,
}

impl Topic {
    pub(crate) fn of(header: &str) -> Self {
        let all = words(header);
        let is_name = wording::read(header).map(|it| it.kind).is_some_and(Kind::is_name);
        let topic_words = Vec::from_iter(all.iter().filter(|it| !among(NAME_WORDS, it) && it.parse::<u8>().is_err()));
        let is_party = |word: &str| [SUBJECTS, PARTIES, OTHER_PARTIES].iter().any(|list| has_word(list, word));
        let is_thing = |word: &&String| has_word(THINGS, word);
        let is_thing_of = all.iter().any(|word| word == "of") && topic_words.first().is_some_and(is_thing);
        match topic_words[..] {
            [only] if has_word(SUBJECTS, only) => Self::Subject,
            [.., last] if is_party(last) && !is_thing_of => Self::Party,
            _ if is_name => Self::Party,
            // `Company / City` holds both.
            _ if header.contains(['/', '&', ',']) && topic_words.iter().any(|word| is_party(word)) => Self::Party,
            [.., last] if (is_thing_of || is_thing(&last)) && !unused::may_identify(header) => Self::Thing,
            _ => Self::Unknown,
        }
    }

    pub(crate) fn is_party(self) -> bool {
        self <= Self::Party
    }
}

/// Whether a list, which is written with accents, has a word of a header.
fn has_word(list: &str, word: &str) -> bool {
    list.split('|').any(|known| known == word || !known.is_ascii() && words(known) == [word])
}
