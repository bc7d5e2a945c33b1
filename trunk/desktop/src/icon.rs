//! Draws the tray icon. Each tone has its own symbol, so that colour is not the only difference.

use crate::view::Tone;

/// Width and height, in pixels.
pub const SIZE: u8 = 32;

/// A line with round ends: x and y of both ends, and half its width.
type Stroke = [f32; 5];

const LOGO: &[Stroke] = &[
    [16., 9., 16., 9., 3.],
    [9., 22., 9., 22., 3.],
    [23., 22., 23., 22., 3.],
    [16., 9., 16., 15., 1.],
    [16., 15., 9., 22., 1.],
    [16., 15., 23., 22., 1.],
];
const DOTS: &[Stroke] =
    &[[8., 16., 8., 16., 2.5], [16., 16., 16., 16., 2.5], [24., 16., 24., 16., 2.5]];
const BARS: &[Stroke] = &[[12., 10., 12., 22., 2.], [20., 10., 20., 22., 2.]];
const EXCLAMATION: &[Stroke] = &[[16., 8., 16., 17., 2.], [16., 24., 16., 24., 2.3]];

/// Rows of RGBA pixels.
pub fn pixels(tone: Tone) -> Vec<[u8; 4]> {
    let (colour, strokes): ([u8; 3], _) = match tone {
        Tone::Safe => ([0x17, 0x73, 0x4f], LOGO),
        Tone::Waiting => ([0xa1, 0x62, 0x07], DOTS),
        Tone::Paused => ([0x57, 0x60, 0x6a], BARS),
        Tone::Alarm => ([0xc0, 0x26, 0x26], EXCLAMATION),
    };
    let pixel = |x: f32, y: f32| {
        let ink = strokes.iter().map(|stroke| coverage(stroke, x, y)).fold(0., f32::max);
        let [red, green, blue] = colour.map(|it| it + (f32::from(255 - it) * ink) as u8);
        let (inner_x, inner_y) = (x.clamp(9., 23.), y.clamp(9., 23.));
        let opacity = coverage(&[inner_x, inner_y, inner_x, inner_y, 9.], x, y);
        [red, green, blue, (opacity * 255.) as u8]
    };
    let centres = || (0..SIZE).map(|it| f32::from(it) + 0.5);
    centres().flat_map(|y| centres().map(move |x| pixel(x, y))).collect()
}

fn coverage(&[from_x, from_y, to_x, to_y, radius]: &Stroke, x: f32, y: f32) -> f32 {
    let (dx, dy, x, y) = (to_x - from_x, to_y - from_y, x - from_x, y - from_y);
    let along = ((x * dx + y * dy) / (dx * dx + dy * dy).max(1.)).clamp(0., 1.);
    (radius + 0.5 - (x - along * dx).hypot(y - along * dy)).clamp(0., 1.)
}
