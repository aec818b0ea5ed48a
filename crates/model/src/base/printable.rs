//! Characters that a terminal acts on instead of showing them.

use crate::base::error::Invalid;

/// Whether a character can move the cursor, hide text or change its direction.
pub fn is_active(c: char) -> bool {
    (c.is_control() && !matches!(c, '\n' | '\t')) || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Rejects a text that a reviewer would not see as a program reads it. Windows line ends are allowed.
pub fn check_reviewable(field: &str, text: &str) -> Result<(), Invalid> {
    let is_invisible = |c| matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}');
    for (number, line) in (1_usize..).zip(text.lines()) {
        if let Some(c) = line.chars().find(|c| is_active(*c) || is_invisible(*c)) {
            let reason = format!("line {number} has the control character U+{:04X}, which can hide text", c as u32);
            return Err(Invalid::new(field, reason));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_that_can_hide_from_a_reviewer_is_rejected_with_its_line() {
        assert_eq!(check_reviewable("text", "// Müller\r\n\tpermit;\n"), Ok(()));
        for hiding in ["\u{1b}[8m", "\u{9b}8m", "\r", "\u{8}", "\u{202e}", "\u{2066}", "\u{200f}"] {
            let error = check_reviewable("text", &format!("permit;\n// {hiding} forbid;")).expect_err(hiding);
            assert!(error.reason.starts_with("line 2 "), "{error}");
        }
    }
}
