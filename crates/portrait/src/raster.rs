//! Decoded pixels, and their encoding as a PNG of bounded size.

use png::{ColorType, Encoder, EncodingError};

use crate::{Error, Picture};

/// Rows of interleaved 8-bit samples: grey or RGB, with or without alpha.
pub struct Raster {
    width: usize,
    height: usize,
    channels: usize,
    samples: Vec<u8>,
}

impl Raster {
    /// None unless the samples fill it exactly.
    pub fn new(width: usize, height: usize, channels: usize, samples: Vec<u8>) -> Option<Self> {
        let fits = !samples.is_empty() && samples.len() == width * height * channels;
        fits.then_some(Self { width, height, channels, samples })
    }

    pub fn png_within(&self, bytes_max: usize) -> Result<Picture, Error> {
        let mut reduced: Option<Self> = None;
        loop {
            let raster = reduced.as_ref().unwrap_or(self);
            let content = raster.png().map_err(|_| Error::Damaged("its pixels cannot be encoded"))?;
            let (width, height) = (raster.width as u32, raster.height as u32);
            if content.len() <= bytes_max {
                return Ok(Picture { media_type: "image/png", content, width, height, is_reduced: reduced.is_some() });
            }
            if (width, height) == (1, 1) {
                return Err(Error::TooLarge(bytes_max));
            }
            // The size of a PNG grows about as its area does.
            let percent = (bytes_max as u64 * 10_000 / content.len() as u64).isqrt().min(100) as usize * 9 / 10;
            let side = |side: usize| (side * percent / 100).max(1);
            reduced = Some(self.scaled(side(raster.width), side(raster.height)));
        }
    }

    fn png(&self) -> Result<Vec<u8>, EncodingError> {
        let mut content = Vec::new();
        let mut encoder = Encoder::new(&mut content, self.width as u32, self.height as u32);
        encoder.set_color(match self.channels {
            1 => ColorType::Grayscale,
            2 => ColorType::GrayscaleAlpha,
            3 => ColorType::Rgb,
            _ => ColorType::Rgba,
        });
        let mut writer = encoder.write_header()?;
        writer.write_image_data(&self.samples)?;
        writer.finish()?;
        Ok(content)
    }

    /// Each new pixel is the mean of the area that it covers.
    fn scaled(&self, width: usize, height: usize) -> Self {
        let (columns, rows) = (coverage(self.width, width), coverage(self.height, height));
        let (mut samples, area) = (Vec::with_capacity(width * height * self.channels), self.width * self.height);
        for row in &rows {
            for column in &columns {
                for channel in 0..self.channels {
                    let sample = |x, y| usize::from(self.samples[(y * self.width + x) * self.channels + channel]);
                    let line = |y| column.iter().map(|(x, share)| share * sample(*x, y)).sum::<usize>();
                    let sum: usize = row.iter().map(|(y, share)| share * line(*y)).sum();
                    samples.push(((sum + area / 2) / area) as u8);
                }
            }
        }
        Self { width, height, channels: self.channels, samples }
    }
}

/// For each of `new` positions, the `old` ones that it covers, with shares that add up to `old`.
fn coverage(old: usize, new: usize) -> Vec<Vec<(usize, usize)>> {
    let covered = |at: usize| {
        let (start, end) = (at * old, (at + 1) * old);
        let share = |source: usize| (source, end.min((source + 1) * new) - start.max(source * new));
        (start / new..end.div_ceil(new)).map(share).collect()
    };
    (0..new).map(covered).collect()
}
