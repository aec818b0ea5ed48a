//! Data groups and JPEG 2000 files: whole, damaged and oversized.

#![allow(clippy::unwrap_used, reason = "a failed expectation is the result of a test")]

use std::io::Cursor;
use std::path::Path;

use portcullis_portrait::{DG2_BYTES_MAX, Error, FACES_MAX, Picture, faces, viewable};

const LOSSLESS: &[u8] = include_bytes!("images/lossless.jp2");
const LOSSY: &[u8] = include_bytes!("images/lossy.j2k");
const TILED: &[u8] = include_bytes!("images/tiled.j2k");
const GREY: &[u8] = include_bytes!("images/grey.jp2");
const BYTES_MAX: usize = 64 * 1_024;

/// The RGB samples that the images were made from.
fn drawn() -> Vec<u8> {
    let pixel = |x: i32, y: i32| match () {
        () if ((x - 16).abs() < 3 || (x - 32).abs() < 3) && (y - 26).abs() < 2 => [30, 30, 60],
        () if (x - 24).pow(2) * 16 + (y - 32).pow(2) * 9 < 5_000 => [220, 170 + x as u8 / 8, 140],
        () => [40, 90, 120 + y as u8],
    };
    (0..64).flat_map(|y| (0..48).flat_map(move |x| pixel(x, y))).collect()
}

fn to_viewable(image: &[u8]) -> Result<Picture, Error> {
    viewable(image, BYTES_MAX, || false)
}

fn samples(picture: &Picture) -> Vec<u8> {
    let mut reader = png::Decoder::new(Cursor::new(&picture.content)).read_info().unwrap();
    let mut samples = vec![0; reader.output_buffer_size().unwrap()];
    let frame = reader.next_frame(&mut samples).unwrap();
    assert_eq!((frame.width, frame.height, picture.media_type), (picture.width, picture.height, "image/png"));
    samples
}

fn tlv(tag: &[u8], content: &[u8]) -> Vec<u8> {
    [tag, &[0x82], &(content.len() as u16).to_be_bytes(), content].concat()
}

/// A block of ISO 19794-5, from images with their number of feature points.
fn old_block(images: &[(&[u8], u8)]) -> Vec<u8> {
    let mut all = Vec::new();
    for (image, points) in images {
        let face = [&[0, *points][..], &vec![0xFF; 14 + 8 * usize::from(*points) + 12], image].concat();
        all.extend([&(face.len() as u32 + 4).to_be_bytes()[..], &face].concat());
    }
    let length = (all.len() as u32 + 14).to_be_bytes();
    tlv(&[0x5F, 0x2E], &[&b"FAC\x00010\x00"[..], &length, &[0, images.len() as u8], &all].concat())
}

/// A block of ISO 39794-5.
fn new_block(image: &[u8]) -> Vec<u8> {
    let flat = [tlv(&[0x80], image), tlv(&[0xA1], &[0xA0, 3, 0x80, 1, 3])].concat();
    let representation = [vec![0x80, 1, 0], tlv(&[0xA1], &tlv(&[0xA0], &tlv(&[0xA0], &flat)))].concat();
    let version = tlv(&[0xA0], &[0x80, 1, 3, 0x81, 2, 0x07, 0xE3]);
    let data = [version, tlv(&[0xA1], &tlv(&[0x30], &representation))].concat();
    tlv(&[0x7F, 0x2E], &tlv(&[0xA1], &tlv(&[0x65], &data)))
}

fn dg2(blocks: &[Vec<u8>]) -> Vec<u8> {
    let mut group = vec![2, 1, blocks.len() as u8];
    for block in blocks {
        group.extend(tlv(&[0x7F, 0x60], &[&tlv(&[0xA1], &[0x87, 2, 1, 1, 0x88, 2, 0, 8])[..], block].concat()));
    }
    tlv(&[0x75], &tlv(&[0x7F, 0x61], &group))
}

fn changed(file: &[u8], changes: &[(usize, &[u8])]) -> Vec<u8> {
    let mut file = file.to_vec();
    changes.iter().for_each(|(at, bytes)| file[*at..at + bytes.len()].copy_from_slice(bytes));
    file
}

fn position(file: &[u8], part: &[u8]) -> usize {
    file.windows(part.len()).position(|it| it == part).unwrap()
}

#[test]
fn files_of_another_encoder_give_the_pixels_that_were_drawn() {
    let drawn = drawn();
    for file in [LOSSLESS, TILED] {
        let picture = to_viewable(file).unwrap();
        assert_eq!((picture.width, picture.height, picture.is_reduced), (48, 64, false));
        assert!(samples(&picture) == drawn);
        assert_eq!(to_viewable(&picture.content), Ok(picture), "a PNG is passed on unchanged");
    }
    assert!(samples(&to_viewable(GREY).unwrap()).iter().eq(drawn.iter().skip(1).step_by(3)));
    let lossy = samples(&to_viewable(LOSSY).unwrap());
    let error: usize = lossy.iter().zip(&drawn).map(|(one, other)| usize::from(one.abs_diff(*other))).sum();
    assert!(lossy.len() == drawn.len() && error < 3 * drawn.len(), "{error}");
}

#[test]
fn a_picture_that_would_be_too_large_is_scaled_down() {
    let bytes_max = to_viewable(LOSSY).unwrap().content.len() - 1;
    let picture = viewable(LOSSY, bytes_max, || false).unwrap();
    assert!(picture.is_reduced && picture.content.len() <= bytes_max && (24..48).contains(&picture.width));
    let mean = |samples: Vec<u8>| samples.iter().map(|it| usize::from(*it)).sum::<usize>() / samples.len();
    assert!(mean(samples(&picture)).abs_diff(mean(drawn())) <= 1);
}

#[test]
fn headers_that_ask_for_too_much_are_refused_before_decoding() {
    let side = |pixels: u32| [pixels.to_be_bytes(), pixels.to_be_bytes()].concat();
    let (size, tile, style) = (8, 24, position(LOSSY, b"\xFF\x52"));
    let large = changed(LOSSY, &[(size, &side(2_048)), (tile, &side(2_048))]);
    // Code-blocks of 4 by 4 samples, but only in the tile's own header.
    let (part, fine) = (position(LOSSY, b"\xFF\x90"), changed(&LOSSY[style..style + 14], &[(10, &[0, 0])]));
    let in_tile = changed(&[&large[..part + 12], &fine, &large[part + 12..]].concat(), &[(part + 6, &[0; 4])]);
    let progressions = [&LOSSY[..part], b"\xFF\x5F\x00\xE9", &[0; 33 * 7], &LOSSY[part..]].concat();
    let in_container = changed(LOSSLESS, &[(position(LOSSLESS, b"\xFF\x4F\xFF\x51") + size, &side(60_000))]);
    for (file, reason) in [
        (changed(LOSSY, &[(size, &side(u32::MAX))]), "pixels on a side"),
        (in_container, "60000 pixels on a side"),
        (changed(LOSSY, &[(size, &side(4_000))]), "16000000 pixels"),
        (changed(LOSSY, &[(tile, &side(1))]), "3072 tiles"),
        (changed(LOSSY, &[(tile, &side(0))]), "size is impossible"),
        (changed(LOSSY, &[(40, &[1, 0])]), "256 components"),
        (changed(LOSSY, &[(42, &[30])]), "31 bits"),
        (changed(&large, &[(style + 10, &[0, 0])]), "code-blocks"),
        (in_tile, "code-blocks"),
        (progressions, "33 progression changes"),
        (changed(LOSSY, &[(style + 3, &[26])]), "wrong length"),
        (changed(LOSSLESS, &[(position(LOSSLESS, b"colr"), b"pclr")]), "a palette"),
        (LOSSY[..LOSSY.len() / 2].to_vec(), "ends too early"),
        (vec![0; BYTES_MAX + 1], "more than 64 KiB"),
        (b"<svg onload='x()'/>".to_vec(), "not JPEG, PNG or JPEG 2000"),
        ([&b"\x89PNG\r\n\x1a\n\0\0\0\x0DIHDR"[..], &side(60_000)].concat(), "3600000000 pixels"),
    ] {
        let error = viewable(&file, BYTES_MAX, || panic!("decoding began")).unwrap_err().to_string();
        assert!(error.contains(reason), "{reason}: {error}");
    }
}

#[test]
fn decoding_ends_when_the_caller_says_so() {
    assert_eq!(viewable(LOSSLESS, BYTES_MAX, || true), Err(Error::Stopped));
}

#[test]
fn every_face_of_a_data_group_is_found() {
    let mut file = dg2(&[old_block(&[(LOSSY, 0), (GREY, 3)]), new_block(LOSSLESS), old_block(&[(TILED, 1)])]);
    file.extend([0; 5]);
    assert_eq!(faces(&file).unwrap(), [LOSSY, GREY, LOSSLESS, TILED]);
}

#[test]
fn a_bad_data_group_is_refused_with_the_reason() {
    let whole = dg2(&[old_block(&[(b"image", 0)])]);
    let record = position(&whole, b"FAC");
    for (file, reason) in [
        (changed(&whole, &[(0, &[0x61])]), "tag of data group 2"),
        (changed(&whole, &[(1, &[0x80])]), "indefinite"),
        (changed(&whole, &[(record + 4, b"030")]), "other than ISO 19794-5:2005"),
        (changed(&whole, &[(record + 14, &[0, 0, 0, 3])]), "shorter than its header"),
        (changed(&whole, &[(record + 18, &[0xFF, 0xFF])]), "ends too early"),
        (dg2(&[]), "holds no face"),
        (dg2(&vec![new_block(b"image"); FACES_MAX + 1]), "10 faces"),
        (vec![0x75; DG2_BYTES_MAX + 1], "more than 256 KiB"),
    ] {
        let error = faces(&file).unwrap_err().to_string();
        assert!(error.contains(reason), "{reason}: {error}");
    }
    assert!((0..whole.len()).all(|length| faces(&whole[..length]).is_err()));
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_samples_show_their_photograph() {
    let made = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data/emrtd/made");
    let folders = std::fs::read_dir(made).unwrap();
    let files = Vec::from_iter(folders.filter_map(|it| std::fs::read(it.unwrap().path().join("dg2.bin")).ok()));
    assert!(!files.is_empty());
    for file in files {
        let pictures = Vec::from_iter(faces(&file).unwrap().into_iter().map(|face| to_viewable(face).unwrap()));
        let [Picture { media_type, width, height, content, .. }] = &pictures[..] else { panic!("one face") };
        assert_eq!((*media_type, *width, *height), ("image/jpeg", 120, 160));
        assert!(file.ends_with(content));
    }
}

/// Half of the changes fall into the first bytes, where the headers are.
fn mutated(file: &[u8], changes: &[(u16, u8, bool)]) -> Vec<u8> {
    let mut file = file.to_vec();
    for (at, byte, is_early) in changes {
        let span = if *is_early { file.len().min(220) } else { file.len() };
        file[usize::from(*at) % span] = *byte;
    }
    file
}

#[test]
fn fuzz_data_groups() {
    let valid = dg2(&[old_block(&[(b"one", 1), (b"two", 0)]), new_block(b"three")]);
    bolero::check!().with_type::<(u8, [(u16, u8, bool); 4])>().for_each(|(count, changes)| {
        let file = mutated(&valid, &changes[..=usize::from(count % 4)]);
        if let Ok(images) = faces(&file) {
            assert!((1..=FACES_MAX).contains(&images.len()));
            assert!(images.iter().map(|it| it.len()).sum::<usize>() < file.len());
        }
    });
}

#[test]
fn fuzz_jpeg_2000() {
    bolero::check!().with_type::<(u8, [(u16, u8, bool); 4])>().for_each(|(choice, changes)| {
        let valid = [LOSSLESS, LOSSY, TILED, GREY][usize::from(choice % 4)];
        if let Ok(picture) = to_viewable(&mutated(valid, &changes[..=usize::from(choice / 64)])) {
            assert!(picture.content.len() <= BYTES_MAX && !samples(&picture).is_empty());
        }
    });
}
