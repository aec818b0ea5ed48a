//! Rebuilds the portal when an embedded file is added or changed.

fn main() {
    for folder in ["assets", "templates", "../../docs"] {
        println!("cargo:rerun-if-changed={folder}");
    }
}
