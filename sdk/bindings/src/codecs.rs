//! Creates the text codecs on first use, so that the SDK can be imported where they are missing,
//! as in Jest's jsdom.

/// Generated statements, and their replacements.
const EDITS: [(&str, &str); 4] = [
    ("\nlet cachedTextDecoder = ", "\nlet cachedTextDecoder;\nconst newTextDecoder = () => "),
    ("\ncachedTextDecoder.decode();", "\nlet textEncoder;"),
    ("return cachedTextDecoder.", "return (cachedTextDecoder ??= newTextDecoder())."),
    (
        "const cachedTextEncoder = new TextEncoder();",
        "const cachedTextEncoder = {
    encode: (text) => (textEncoder ??= new TextEncoder()).encode(text),
    encodeInto(text, view) {
        textEncoder ??= new TextEncoder();
        if (textEncoder.encodeInto) return textEncoder.encodeInto(text, view);
        const bytes = textEncoder.encode(text);
        view.set(bytes);
        return { read: text.length, written: bytes.length };
    },
};",
    ),
];

pub fn defer(script: String) -> Result<String, String> {
    EDITS.into_iter().try_fold(script, |script, (old, new)| match script.contains(old) {
        true => Ok(script.replacen(old, new, 1)),
        false => Err(format!("wasm-bindgen no longer generates {old:?}")),
    })
}
