//! Prints how long a chip check takes: `cargo run -p portcullis-emrtd --example timing -- DIR`.
//!
//! DIR has a folder `trust`, and a folder for each passport with `sod.bin`, `dg1.bin` and `dg2.bin`.

use std::error::Error;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use emrtd::{TrustStore, read_trust_file, verify};

/// 2027-01-01.
const NOW: i64 = 1_798_761_600;
const ROUNDS: usize = 15;

fn entries(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut paths = std::fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn median(mut times: Vec<Duration>) -> f64 {
    times.sort();
    times[times.len() / 2].as_secs_f64() * 1e3
}

fn main() -> Result<(), Box<dyn Error>> {
    let dir = PathBuf::from(std::env::args_os().nth(1).ok_or("usage: timing DIR")?);
    let mut files = Vec::new();
    for path in entries(&dir.join("trust"))? {
        files.push(read_trust_file(&std::fs::read(path)?)?);
    }
    let mut out = std::io::stdout().lock();
    writeln!(out, "{:16} {:13} {:>13} {:>15}", "passport", "result", "new signer ms", "known signer ms")?;
    for passport in entries(&dir)?.into_iter().filter(|path| path.join("sod.bin").is_file()) {
        let read = |name| std::fs::read(passport.join(name));
        let (sod, groups) = (read("sod.bin")?, [read("dg1.bin")?, read("dg2.bin")?]);
        let (mut new, mut known, mut result) = (Vec::new(), Vec::new(), "");
        for _ in 0..ROUNDS {
            let store = TrustStore::from_files(files.clone());
            store.revocation_status(NOW);
            for times in [&mut new, &mut known] {
                let start = Instant::now();
                result = verify(&store, &sod, &groups, None, NOW)?.result.as_str();
                times.push(start.elapsed());
            }
        }
        let name = passport.file_name().unwrap_or_default().to_string_lossy();
        writeln!(out, "{name:16} {result:13} {:13.2} {:15.2}", median(new), median(known))?;
    }
    Ok(())
}
