//! The link by which a new user sets a password and an authenticator.

/// The page that an invitation opens.
pub(crate) const PATH: &str = "/invite";

/// The invitation link for the portal at `portal`, such as `https://portal.example.gov:8443`. The details are in the
/// fragment, which browsers send neither to the server nor in a `Referer` header.
pub fn link(portal: &str, user: &str, agency: &str, port: &str, secret: &str) -> String {
    let details = [("user", user), ("agency", agency), ("port", port), ("secret", secret)];
    let details = form_urlencoded::Serializer::new(String::new()).extend_pairs(details).finish();
    format!("{}{PATH}#{details}", portal.trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_details_are_escaped_and_stay_in_the_fragment() {
        assert_eq!(
            super::link("https://portal.example.gov/", "ann+lee@cbp", "CBP", "2404", "0f&1"),
            "https://portal.example.gov/invite#user=ann%2Blee%40cbp&agency=CBP&port=2404&secret=0f%261"
        );
    }
}
