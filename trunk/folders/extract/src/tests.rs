//! Each format, and the limits.

use super::*;
use std::io::{Cursor, Write};
use zip::write::{SimpleFileOptions, ZipWriter};

fn archive(parts: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, xml) in parts {
        zip.start_file(*name, SimpleFileOptions::default()).unwrap();
        zip.write_all(xml.as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// A list of relationships with the ids r0, r1 and so on.
fn references(targets: &[(&str, &str)]) -> String {
    let row = |(id, (kind, target)): (usize, &(&str, &str))| {
        format!(r#"<Relationship Id="r{id}" Type="http://example.org/{kind}" Target="{target}"/>"#)
    };
    let rows: String = targets.iter().enumerate().map(row).collect();
    format!("<Relationships>{rows}</Relationships>")
}

fn open_xml(extension: &str, parts: &[(&str, &str)]) -> String {
    let top = references(&[("officeDocument", parts[0].0)]);
    let parts = [&[("_rels/.rels", top.as_str())][..], parts].concat();
    office_text(extension, &archive(&parts), 1000).unwrap()
}

fn open_document(xml: &str) -> Result<String, ExtractError> {
    office_text("odt", &archive(&[("content.xml", xml)]), 1000)
}

#[test]
fn a_word_document_has_whole_words_and_no_deleted_or_repeated_text() {
    let body = "\u{feff}<?xml version='1.0'?><w:document><w:p><w:t>Lea</w:t> <w:t>se</w:t><w:tab/>
        <w:delText>gone</w:delText><w:moveFrom><w:t>moved</w:t></w:moveFrom>
        <w:instrText>PAGE</w:instrText><w:t>R&amp;D caf&#233;&#12;x</w:t></w:p>
        <mc:Choice><w:p><w:t>box</w:t></w:p></mc:Choice>
        <mc:Fallback><w:p><w:t>box</w:t></w:p></mc:Fallback></w:document>";
    let stories = references(&[("footnotes", "notes.xml"), ("header", "absent.xml")]);
    let parts = [
        ("word/document2.xml", body),
        ("word/_rels/document2.xml.rels", &stories),
        ("word/notes.xml", "<w:footnotes><w:p><w:t>note</w:t></w:p></w:footnotes>"),
    ];
    assert_eq!(open_xml("docx", &parts), "Lease R&D café x\nbox\nnote\n");
}

#[test]
fn slides_are_pages_in_the_order_of_the_presentation() {
    let list = r#"<p><p:sldId id="9" r:id="r1"/><p:sldId r:id="r2"/><p:sldId r:id="r0"/></p>"#;
    let slides = references(&[("slide", "s/1.xml"), ("slide", "/p/s/2.xml"), ("slide", "s/3.xml")]);
    let parts = [
        ("p/main.xml", list),
        ("p/_rels/main.xml.rels", &slides),
        ("p/s/1.xml", "<a:p><a:t>last</a:t></a:p>"),
        ("p/s/2.xml", "<a:p><a:t>first</a:t></a:p>"),
        ("p/s/3.xml", "<p:sld/>"),
        ("p/s/_rels/2.xml.rels", &references(&[("notesSlide", "../notes.xml")])),
        ("p/notes.xml", "<a:p><a:t>spoken</a:t></a:p>"),
    ];
    assert_eq!(open_xml("pptx", &parts), "first\nspoken\n\u{c}\u{c}last\n");
}

#[test]
fn sheets_are_pages_with_shared_and_inline_strings_and_numbers() {
    let first = r#"<row><c t="s"><v>1</v></c><c><f>SUM(A)</f><v>4711</v></c>
        <c t="s"><v>99</v></c><c t="inlineStr"><is><t>inline</t></is></c></row>"#;
    let targets = references(&[("sheet", "1.xml"), ("sheet", "2.xml"), ("sharedStrings", "s.xml")]);
    let parts = [
        ("xl/book.xml", r#"<sheets><sheet r:id="r0"/><sheet r:id="r1"/></sheets>"#),
        ("xl/_rels/book.xml.rels", &targets),
        ("xl/s.xml", "<sst><si><t>a</t></si><si><t>Re</t><t>nt</t><rPh><t>x</t></rPh></si></sst>"),
        ("xl/1.xml", first),
        ("xl/2.xml", r#"<row><c t="s"><v>0</v></c></row>"#),
    ];
    assert_eq!(open_xml("xlsx", &parts), "Rent 4711 inline\n\u{c}a\n");
}

#[test]
fn open_documents_have_pages_only_for_sheets_and_slides() {
    let text = "<o:text><t:tracked-changes><t:p>gone</t:p></t:tracked-changes><t:h>Ti<t:span>tle\
        </t:span></t:h><t:table><t:p>a<t:s/>b</t:p></t:table><t:table/></o:text>";
    assert_eq!(open_document(text).unwrap(), "Title\na b\n");
    let sheets = "<o:spreadsheet><t:table><t:p>a</t:p><t:table/></t:table>\
        <t:table><t:p>b</t:p></t:table></o:spreadsheet>";
    assert_eq!(open_document(sheets).unwrap(), "a\n\u{c}b\n");
    let slides = "<o:presentation><d:page/><d:page><t:p>b</t:p></d:page></o:presentation>";
    assert_eq!(open_document(slides).unwrap(), "\u{c}b\n");
}

#[test]
fn extraction_stops_just_past_the_limit() {
    let long = format!("<p>{}</p><unclosed>", "é".repeat(5000));
    assert_eq!(open_document(&long).unwrap().len(), 1002);
}

#[test]
fn damaged_files_are_errors_and_entities_are_not_expanded() {
    assert!(matches!(office_text("docx", b"junk", 9), Err(ExtractError::Archive(_))));
    assert!(matches!(office_text("docx", &archive(&[]), 9), Err(ExtractError::Archive(_))));
    assert!(matches!(office_text("doc", b"", 9), Err(ExtractError::Unsupported)));
    for xml in ["", "text", "<p>cut", "<p></q>"] {
        assert!(open_document(xml).is_err(), "{xml}");
    }
    let entity = r#"<!DOCTYPE p [<!ENTITY a "secret">]><p>x&a;y</p>"#;
    assert_eq!(open_document(entity).unwrap(), "x y\n");
}

#[test]
fn bombs_are_refused() {
    let nested = "<a>".repeat(40_000);
    assert!(matches!(open_document(&nested), Err(ExtractError::TooLarge)));
    let token = format!("<a>{}</a>", " ".repeat(9 << 20));
    assert!(matches!(open_document(&token), Err(ExtractError::TooLarge)));
    // A small archive whose slides all name one part.
    let parts = [
        ("_rels/.rels", references(&[("officeDocument", "main.xml")])),
        ("main.xml", format!("<p>{}</p>", r#"<sldId r:id="r0"/>"#.repeat(200))),
        ("_rels/main.xml.rels", references(&[("slide", "slide.xml")])),
        ("slide.xml", format!("<a>{}</a>", " ".repeat(1 << 20))),
    ];
    let file = archive(&parts.each_ref().map(|(name, xml)| (*name, xml.as_str())));
    assert!(matches!(office_text("pptx", &file, 1000), Err(ExtractError::TooLarge)));
}
