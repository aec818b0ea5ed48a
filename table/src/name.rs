//! Joins a name that is split over columns.

/// The names of a row, given name first.
///
/// Beside a given or a family name, a column called `Name` may hold the other half or the whole name. Beside both it is a
/// whole name, and if it differs from them the row has two names.
pub(crate) fn join(mut whole: Vec<String>, [given, middle, family]: [String; 3]) -> Vec<String> {
    let joined = |parts: &[&str]| parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ");
    let parts = joined(&[&given, &middle, &family]);
    match whole.first_mut() {
        _ if parts.is_empty() => {}
        None => whole.push(parts),
        Some(name) if given.is_empty() || family.is_empty() => {
            let is_missing = |part: &str| !covers(name, part) || covers(part, name);
            let [given, middle, family] =
                [&given, &middle, &family].map(|it| if is_missing(it) { it.as_str() } else { "" });
            *name = if given.is_empty() { joined(&[name, middle, family]) } else { joined(&[given, middle, name]) };
        }
        Some(name) if covers(&parts, name) => *name = parts,
        Some(_) => whole.push(parts),
    }
    whole
}

/// Whether a name has every word of another.
fn covers(name: &str, other: &str) -> bool {
    let words = |text: &str| -> std::collections::HashSet<String> {
        text.split([' ', ',', '/']).filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
    };
    words(name).is_superset(&words(other))
}
