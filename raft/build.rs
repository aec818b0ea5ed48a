//! Lets programs find a prebuilt RocksDB at run time. Cargo does not pass linker arguments on to dependent packages, so
//! every package that links RocksDB runs this script.

/// Adds the library's directory to the run-time search path, unless RocksDB is built from source.
pub fn main() {
    println!("cargo::rerun-if-env-changed=ROCKSDB_COMPILE");
    println!("cargo::rerun-if-env-changed=ROCKSDB_LIB_DIR");
    let from_source = std::env::var("ROCKSDB_COMPILE").is_ok_and(|set| set == "1" || set.eq_ignore_ascii_case("true"));
    if !from_source && let Ok(directory) = std::env::var("ROCKSDB_LIB_DIR") {
        println!("cargo::rustc-link-arg=-Wl,-rpath,{directory}");
    }
}
