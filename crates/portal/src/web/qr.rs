//! QR codes for inline SVG.

use std::fmt::Write;

use qrcodegen::{QrCode, QrCodeEcc};
use serde::Serialize;

/// The blank modules that a scanner needs on each side.
const MARGIN: i32 = 4;

#[derive(Serialize)]
pub(super) struct Drawing {
    /// The length of a side, in modules.
    size: i32,
    /// The dark modules, as SVG path data.
    path: String,
}

/// None if the text is too long.
pub(super) fn draw(text: &str) -> Option<Drawing> {
    let code = QrCode::encode_text(text, QrCodeEcc::Medium).ok()?;
    let mut path = String::new();
    for y in 0..code.size() {
        for x in (0..code.size()).filter(|x| code.get_module(*x, y)) {
            let _ = write!(path, "M{} {}h1v1h-1z", x + MARGIN, y + MARGIN);
        }
    }
    Some(Drawing { size: code.size() + 2 * MARGIN, path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_starts_inside_its_margin() {
        let Drawing { size, path } = draw("lee").expect("fits");
        assert_eq!((size, path.starts_with("M4 4h1v1h-1zM5 4h")), (29, true));
        assert!(draw(&"x".repeat(5_000)).is_none());
    }
}
