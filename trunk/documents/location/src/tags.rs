//! The tags of sound in an MP4 container. Music and audiobooks keep what a player shows.

use crate::LocationError;
use crate::boxes::Node;
use crate::patches::Edits;
use crate::pictures;
use memchr::memmem::find;

const TITLE: &[u8; 4] = b"\xa9nam";

/// The iTunes tags that name a work, its makers and its place in an album.
const KEPT: [&[u8; 4]; 22] = [
    b"\xa9ART", b"aART", b"\xa9alb", b"\xa9wrt", b"\xa9gen", b"gnre", b"\xa9day", b"trkn", b"disk",
    b"cpil", b"pgap", b"tmpo", b"\xa9lyr", b"\xa9too", b"\xa9grp", b"cprt", b"stik", b"sonm",
    b"soar", b"soaa", b"soal", b"soco",
];

/// The free-form tags for gapless playback and loudness.
const KEPT_NAMES: [&[u8]; 3] = [b"iTunSMPB", b"iTunNORM", b"replaygain_"];

/// This app titles a recording with the address at which it was made.
const VOICE_MEMOS: &[u8] = b"com.apple.VoiceMemos";

/// Cleans a `udta` box. One that is not understood is blanked.
pub(crate) fn clean(user_data: &Node, edits: &mut Edits) {
    let mut own = Edits::default();
    match clean_known(user_data, &mut own) {
        Ok(()) => edits.embed(0, own),
        Err(_) => user_data.header.blank(edits),
    }
}

fn clean_known(user_data: &Node, edits: &mut Edits) -> Result<(), LocationError> {
    user_data.keep(&[b"meta", b"chpl"], edits)?;
    for meta in user_data.children(0)?.iter().filter(|it| &it.header.kind == b"meta") {
        for child in meta.children(4)? {
            match &child.header.kind {
                b"hdlr" => {}
                b"ilst" => clean_list(&child, edits)?,
                _ => child.header.blank(edits),
            }
        }
    }
    Ok(())
}

fn clean_list(list: &Node, edits: &mut Edits) -> Result<(), LocationError> {
    let is_memo = find(list.body, VOICE_MEMOS).is_some();
    for tag in list.children(0)? {
        let is_kept = match &tag.header.kind {
            TITLE => !is_memo,
            b"----" => tag
                .fields(b"name")
                .is_ok_and(|name| KEPT_NAMES.iter().any(|kept| name.0.starts_with(kept))),
            b"covr" => clean_cover(&tag).map(|own| edits.embed(0, own)).is_ok(),
            _ => tag.header.is_any(&KEPT),
        };
        if !is_kept {
            tag.header.blank(edits);
        }
    }
    Ok(())
}

/// Each picture follows its type and its locale.
fn clean_cover(cover: &Node) -> Result<Edits, LocationError> {
    let mut edits = Edits::default();
    for data in cover.children(0)? {
        let picture = data.body.get(8..).unwrap_or_default();
        pictures::inner(picture, data.header.body.start + 8, &mut edits)?;
    }
    Ok(edits)
}
