//! Excel workbooks.

use std::io::{Cursor, Write};

use rhizome_import::Importer::Csv;
use rhizome_import::{ColumnType, Earlier, Options, ZipSource};
use serde_json::json;
use zip::write::{SimpleFileOptions, ZipWriter};

use crate::support::{Run, case, case_bytes, file, files, time};

/// Imports a sample workbook after replacing text in its XML.
fn edited(name: &str, edits: &[(&str, &str)]) -> Run {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files(&ZipSource::open(Cursor::new(case_bytes(name))).unwrap()) {
        let xml = String::from_utf8(bytes).unwrap();
        let xml = edits.iter().fold(xml, |xml, (from, to)| xml.replace(from, to));
        writer.start_file(path, SimpleFileOptions::default()).unwrap();
        writer.write_all(xml.as_bytes()).unwrap();
    }
    Run::new(&file(name, writer.finish().unwrap().into_inner()), Csv)
}

#[test]
fn a_workbook_is_read_like_a_table() {
    let run = Run::auto("people.xlsx");
    assert_eq!((run.column("name"), run.column("age")), (json!(["Kim", "Lee"]), json!([34, 41])));
    assert_eq!((&*run.items[0].collection, &*run.report), ("people", ""));
}

#[test]
fn each_sheet_is_a_collection_and_cells_keep_their_types() {
    let run = Run::auto("shop.xlsx");
    let collections: Vec<_> = run.items.iter().map(|item| &*item.collection).collect();
    assert_eq!(collections, ["shop-Orders", "shop-Orders", "shop-Staff"]);
    assert_eq!(run.items[2].provenance.original_id, "shop.xlsx#sheet=Staff#id=1");
    for (name, expected) in [
        ("day", json!([time("2025-03-04T00:00Z"), time("2025-03-05T14:30Z"), null])),
        ("unit price", json!([9.5, 4.0, null])),
        ("total", json!([19, "#DIV/0!", null])),
        ("zip", json!(["01234", "98765", null])),
        ("code", json!(["007", "12", null])),
        ("paid", json!([true, false, null])),
        ("at", json!(["09:30:00", "00:00:05", null])),
        ("took", json!(["36:00:00", "06:00:00", null])),
        ("ean", json!([4_006_381_333_931_i64, 1_234_567_890_123_456_i64, null])),
        ("note", json!(["one\n\"two\", three", 5, null])),
    ] {
        assert_eq!(run.column(name), expected, "{name}");
    }
    for warning in ["text above line 3", "as text (first in row 6)", "hidden sheet", "merged"] {
        run.reports(warning);
    }
    assert_eq!((run.plan.totals.fail, run.then(&*case("shop.xlsx"), Csv)), (0, [0, 0, 3]));
    let run = edited("shop.xlsx", &[("<workbookPr ", "<workbookPr date1904=\"1\" ")]);
    assert_eq!(run.column("day")[0], time("2029-03-05T00:00Z"));
}

#[test]
fn postal_codes_and_phone_numbers_are_imported_as_displayed() {
    for (format, expected) in
        [(r"000\-000", ["001-234", "098-765"]), (r"\(0#\)\ ###", ["(01) 234", "(98) 765"])]
    {
        let run = edited("shop.xlsx", &[("\"00000\"", &format!("\"{format}\""))]);
        assert_eq!(run.column("zip"), json!([expected[0], expected[1], null]));
    }
}

#[test]
fn table_options_apply_to_sheets() {
    let run = |options| Run::with(&*case("people.xlsx"), Csv, options, &Earlier::default());
    let column_types = [("age".to_owned(), ColumnType::Text)].into();
    assert_eq!(run(Options { column_types, ..Options::default() }).column("age")[0], "34");
    let numbered = run(Options { header_row: Some(0), ..Options::default() });
    assert_eq!(numbered.column("column 2"), json!(["age", 34, 41]));
}

#[test]
fn doubtful_cells_are_reported() {
    let edits = [("<v>34</v>", "<f>1+1</f><v/>"), ("<v>41<", "<v>1.23456789012345E+18<")];
    let run = edited("people.xlsx", &edits);
    assert_eq!(run.column("age"), json!([null, 1_234_567_890_123_450_000_i64]));
    run.reports("formulas without a saved result");
    run.reports("over 15 digits");
    let run = edited("people.xlsx", &[("t=\"n\"><v>41", "t=\"str\"><v>41")]);
    assert_eq!(run.column("age"), json!([34, "41"]));
    run.reports("column \"age\" looks numeric, but row 3 is text");
}

#[test]
fn a_cell_in_the_far_corner_adds_one_row_and_one_column() {
    let run = edited("people.xlsx", &[("B3", "XFD1048576")]);
    assert_eq!(run.column("column 3"), json!([null, null, 41]));
}

#[test]
fn unreadable_workbooks_fail_with_the_cause() {
    edited("people.xlsx", &[("Kim", &"a".repeat(2 << 20))]).reports("compression ratio");
    let rows = "<row><c t=\"s\"><v>0</v></c></row>".repeat(100) + "</sheetData>";
    let run = edited(
        "shop.xlsx",
        &[("March", &"a".repeat(900_000)), ("<sheetData/>", &format!("<sheetData>{rows}"))],
    );
    run.reports("sheet text is larger than the limit of 64 MiB");
    Run::new(&file("a.xlsx", &case_bytes("people.xlsx")[..999]), Csv).reports("the workbook");
    Run::new(&file("a.xlsx", b"\xd0\xcf\x11\xe0\0"), Csv).reports("password");
}
