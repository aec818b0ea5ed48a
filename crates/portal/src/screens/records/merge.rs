//! Combines two edits of the same version, once the user has seen the conflict.

use serde_json::Value;

use super::items;

/// Keeps the changes of both sides. Where both changed one value, `mine` wins; where both changed one row, both rows stay.
pub fn merge(base: &Value, mine: &Value, theirs: &Value) -> Value {
    match mine {
        _ if mine == base => theirs.clone(),
        Value::Object(fields) => {
            let mut merged = theirs.as_object().cloned().unwrap_or_default();
            merged.extend(fields.iter().map(|(key, value)| (key.clone(), merge(&base[key], value, &theirs[key]))));
            merged.into_iter().filter(|(_, value)| !value.is_null()).collect()
        }
        Value::Array(mine) => {
            let (base, theirs) = (items(base), items(theirs));
            let kept = mine.iter().filter(|row| theirs.contains(row) || !base.contains(row));
            kept.chain(theirs.iter().filter(|row| !base.contains(row) && !mine.contains(row))).cloned().collect()
        }
        _ => mine.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn the_changes_of_both_sides_survive() {
        let base = json!({ "action": "refer", "reason": "old", "names": ["a", "b", "c"] });
        let mine = json!({ "action": "refer", "reason": "mine", "names": ["a", "c", "d"] });
        let theirs = json!({ "action": "armed", "reason": "theirs", "names": ["a", "b", "e"], "new": 1 });
        let merged = json!({ "action": "armed", "reason": "mine", "names": ["a", "d", "e"], "new": 1 });
        assert_eq!(super::merge(&base, &mine, &theirs), merged);
    }
}
