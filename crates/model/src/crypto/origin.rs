//! The name under which each year of a log is signed.

/// All that was recorded up to the end of this year is one tree, under an origin without a year, as it was before there were years: a
/// replica that applies such events by this program makes the log that an earlier one made. What an earlier program recorded later still is
/// in it as well.
pub const FIRST_YEAR: u16 = 2026;

/// The log's origin, and the year, of the origin of a year.
pub fn split(origin: &str) -> (&str, u16) {
    let year = |text: &str| {
        let year = text.parse().ok().filter(|_| text.len() == 4 && text.bytes().all(|byte| byte.is_ascii_digit()));
        year.filter(|year| *year > FIRST_YEAR)
    };
    let parts = origin.rsplit_once('/').and_then(|(log, text)| Some((log, year(text)?)));
    parts.unwrap_or((origin, FIRST_YEAR))
}

/// The origin, or any name, of a year of a log.
pub fn named(log: &str, year: u16) -> String {
    let (log, _) = split(log);
    if year <= FIRST_YEAR { log.to_string() } else { format!("{log}/{year}") }
}
