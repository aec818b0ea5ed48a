//! The accounts file, which links a provider's IDs to account names. Each line is `ID ACCOUNT`, or starts with `#`.

use std::collections::BTreeMap;
use std::path::Path;

use model::base::ids::check_code;

/// Account names by ID.
pub(super) fn read(path: &Path) -> Result<BTreeMap<String, String>, String> {
    let accounts = super::read_text(path).and_then(|text| parse(&text));
    accounts.map_err(|error| format!("accounts_file: {}: {error}", path.display()))
}

fn parse(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut accounts = BTreeMap::new();
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let [id, account] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(format!("line {number}: expected the provider's ID, a space and an account name"));
        };
        check_code("account", account).map_err(|error| format!("line {number}: {error}"))?;
        if accounts.insert(id.to_owned(), account.to_owned()).is_some() {
            return Err(format!("line {number}: repeats the ID {id}"));
        }
    }
    Ok(accounts)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn an_accounts_file_links_each_id_once() {
        let accounts = parse("# Port 2404\r\n\r\n1f-2e  lee\r\n3d-4c\tkim\r\n").expect("parses");
        assert_eq!(serde_json::json!(accounts), serde_json::json!({ "1f-2e": "lee", "3d-4c": "kim" }));
        for bad in ["a lee\nb", "a lee\nb Ann Lee", "a lee\na kim", "a lee\nb zoë"] {
            assert!(parse(bad).expect_err(bad).starts_with("line 2: "));
        }
    }
}
