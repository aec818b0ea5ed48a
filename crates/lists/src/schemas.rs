//! The fields of each kind of imported table: its documented columns, and further columns whose values are merged into
//! those, such as the parts of a name.

use table::fields::*;
use table::{Field, Kind};

/// Lookouts.
pub const LIST: &[Field] = &[
    REFERENCE,
    Field::new("type", Kind::Keyword, "subject type|entity type|record type"),
    NAME,
    GIVEN_NAME,
    MIDDLE_NAME,
    FAMILY_NAME,
    ALIASES,
    Field::new("weak_aliases", Kind::Alias, "weak alias|nickname|nicknames").many(),
    Field::new("original_name", Kind::Alias, "native name|name in original script|original script"),
    BIRTH_DATE.many(),
    SEX,
    NATIONALITY.many(),
    Field::new("countries", Kind::Country, "country|residence|country of residence").many(),
    DOCUMENT.many(),
    DOCUMENT_KIND,
    DOCUMENT_COUNTRY,
    NATIONAL_ID,
    PLATE.many(),
    REGISTRATION,
    Field::new("action", Kind::Keyword, "action required|required action|action to take"),
    Field::new("reason", Kind::Line, "reasons|reason for listing|listing reason|why listed|grounds"),
    Field::new("remarks", Kind::Text, "remark").or_else("notes|note|comments|comment"),
    // The remaining fields apply only to lookouts, and are read by `watch_list`. `ONLY_OF_LOOKOUTS` is their number.
    WALLET,
    BIRTH_PLACE,
    COMPANY_NUMBER,
    Field::new("registration_number", Kind::Number, "reg no|registered no|регистрационный номер").many(),
    Field::new("tax_id", Kind::Number, "tax no|tin|vat no|vat id|steuernummer|инн").many(),
    Field::new(
        "address",
        Kind::Line,
        "addresses|full address|postal address|street address|home address|registered address|registered office|\
         business address|company address|last known address|adresse|anschrift|dirección|domicilio|endereço|\
         indirizzo|adres|адрес|العنوان|地址|住所|주소",
    )
    .many(),
    Field::new(
        "address_part",
        Kind::Line,
        "address line|street|city|town|postcode|postal code|zip|zip code|straße|strasse|plz|stadt|rue|ville|\
         code postal|calle|ciudad|улица|город",
    )
    .many(),
];

const ONLY_OF_LOOKOUTS: usize = 7;

/// Subject records.
pub(super) const SUBJECTS: &[Field] = LIST.split_at(LIST.len() - ONLY_OF_LOOKOUTS).0;

/// Travel authorisations, waivers and visas with their passports.
pub(super) const PAPERS: &[Field] = &[
    REFERENCE,
    Field::new("kind", Kind::Keyword, "type"),
    Field::new("number", Kind::Code, "application no|authorisation no|authorization no|esta no|visa no"),
    Field::new("country", Kind::Country, "issuer|issued by|issuing country|issuing state|country of issue"),
    DOCUMENT.named("passport_number"),
    Field::new("passport_country", Kind::Country, "passport issuer|passport issuing country|document country"),
    NAME.many(),
    GIVEN_NAME,
    MIDDLE_NAME,
    FAMILY_NAME,
    NATIONALITY,
    BIRTH_DATE,
    SEX,
    Field::new("issued", Kind::Date, "issue date|date of issue|decided|decision date|valid from"),
    Field::new("expires", Kind::Date, "expiry|expiry date|expiration|expiration date|valid until"),
    Field::new("status", Kind::Keyword, "decision|outcome"),
    Field::new("status_since", Kind::Date, "status date"),
    Field::new("reported_by", Kind::Line, "reporting authority"),
    Field::new("visa_class", Kind::Code, "visa type|visa category"),
    Field::new("visa_entries", Kind::Keyword, "entries|no of entries"),
    Field::new("restricted", Kind::Keyword, "is restricted"),
];

/// Travel documents.
pub const DOCUMENTS: &[Field] = &[
    REFERENCE,
    DOCUMENT_KIND.named("kind").or_else("type"),
    DOCUMENT.named("number"),
    DOCUMENT_COUNTRY.named("country").or_else("issuer|issued by|country code"),
    NAME.many(),
    GIVEN_NAME,
    MIDDLE_NAME,
    FAMILY_NAME,
    NATIONALITY,
    BIRTH_DATE,
    SEX,
    Field::new("issued", Kind::Date, "issue date|date of issue|date issued|issued on|valid from"),
    Field::new(
        "expires",
        Kind::Date,
        "expiry|expiry date|date of expiry|expiration|expiration date|date of expiration|expires on|valid until|valid to",
    ),
    Field::new("status", Kind::Keyword, "document status|passport status"),
    Field::new("status_since", Kind::Date, "status date|date reported|reported on"),
    Field::new("reported_by", Kind::Line, "reporting authority"),
    Field::new("visa_class", Kind::Code, "visa type|visa category"),
    Field::new("visa_entries", Kind::Keyword, "entries|no of entries"),
];

/// Past crossings.
pub(super) const CROSSINGS: &[Field] = &[
    REFERENCE,
    Field::new("at", Kind::Moment, "timestamp|date time|date and time|crossed at|crossing date|crossing time")
        .or_else("date|time"),
    Field::new("port", Kind::Code, "port code|port of entry"),
    Field::new("lane", Kind::Code, "lane no"),
    Field::new("direction", Kind::Keyword, ""),
    Field::new("mode", Kind::Keyword, "mode of transport|mode of travel"),
    MRZ,
    NAME,
    GIVEN_NAME,
    MIDDLE_NAME,
    FAMILY_NAME,
    BIRTH_DATE.named("birth_date"),
    NATIONALITY,
    DOCUMENT,
    DOCUMENT_KIND,
    DOCUMENT_COUNTRY,
    PLATE,
    Field::new("conveyance", Kind::Line, "flight|flight no|vessel"),
    Field::new("disposition", Kind::Code, "decision"),
    Field::new("class_of_admission", Kind::Code, "admission class"),
    Field::new("referral", Kind::Code, ""),
    Field::new("comment", Kind::Text, "comments|remarks"),
];
