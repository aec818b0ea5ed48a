//! Drop folders with slow writers, reused names and links.

use std::io::Write;
use std::os::unix::fs::symlink;

use super::*;

fn only(entries: impl IntoIterator<Item = Entry>) -> Entry {
    let [entry] = <[Entry; 1]>::try_from(Vec::from_iter(entries)).expect("one entry");
    entry
}

#[tokio::test]
async fn a_file_is_taken_once_it_stops_changing_and_again_if_its_writer_had_only_paused() -> io::Result<()> {
    let root = tempfile::tempdir()?;
    let (folder, mut watched) = (Folder::local(root.path(), "a"), Watched::default());
    assert!(folder.waiting().await?.is_empty());
    for unfinished in [".hidden", "list.PART"] {
        std::fs::write(root.path().join("a/in").join(unfinished), "x")?;
    }
    let mut writer = std::fs::File::create(root.path().join("a/in/list"))?;
    assert_eq!(watched.settled(folder.waiting().await?, 0), []);
    writer.write_all(b"one")?;
    assert_eq!(watched.settled(folder.waiting().await?, SETTLE_MS), []);
    folder.claim(&only(watched.settled(folder.waiting().await?, 2 * SETTLE_MS)), 1).await?;
    folder.finish(&only(folder.claimed().await?), 2).await?;
    folder.sweep(LINGER_MS).await?;
    assert!(folder.waiting().await?.is_empty());

    writer.write_all(b" two")?;
    folder.sweep(2 * LINGER_MS).await?;
    folder.claim(&only(folder.waiting().await?), 3).await?;
    let claimed = only(folder.claimed().await?);
    assert_eq!(folder.read(&claimed).await?, b"one two");
    folder.finish(&claimed, 4).await?;
    folder.sweep(2 * LINGER_MS).await?;
    assert!(folder.oldest("done").await?.is_empty() && folder.waiting().await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn a_reused_name_overwrites_nothing() -> io::Result<()> {
    let root = tempfile::tempdir()?;
    let folder = Folder::local(root.path(), "a");
    folder.waiting().await?;
    for (now, content) in [(1, "first"), (2, "second")] {
        std::fs::write(root.path().join("a/in").join("n".repeat(255)), content)?;
        folder.claim(&only(folder.waiting().await?), now).await?;
    }
    let mut read = Vec::new();
    for entry in folder.claimed().await? {
        read.push(folder.read(&entry).await?);
    }
    assert_eq!(read, [&b"first"[..], b"second"]);
    Ok(())
}

#[tokio::test]
async fn no_address_and_no_link_leads_out_of_the_root() -> io::Result<()> {
    let temp = tempfile::tempdir()?;
    let (root, outside) = (temp.path().join("root"), temp.path().join("outside"));
    std::fs::create_dir_all(root.join("a/in"))?;
    std::fs::create_dir(&outside)?;
    symlink(&outside, root.join("link"))?;
    symlink(&outside, root.join("a/out"))?;
    for address in ["../outside", &outside.to_string_lossy(), "link", "a"] {
        assert!(Folder::local(&root, address).send("f.json", b"x", 1).await.is_err(), "{address}");
    }
    assert_eq!(std::fs::read_dir(&outside)?.count(), 0);

    std::fs::write(outside.join("file"), "private")?;
    symlink(outside.join("file"), root.join("a/in/list"))?;
    let folder = Folder::local(&root, "a");
    folder.claim(&only(folder.waiting().await?), 1).await?;
    let link = only(folder.claimed().await?);
    assert!(!link.is_file && folder.read(&link).await.is_err());
    Ok(())
}
