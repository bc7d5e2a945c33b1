//! Tables of any shape become documents or a reason.

use std::ops::ControlFlow;

use expect_test::{Expect, expect};
use proptest::prelude::*;

use super::*;
use crate::fold::fold;
use crate::{Action, Earlier, Field, Import, Importer, MemorySource, Options, Source};

/// Imports `source` and lists its rows.
fn outcome(source: &dyn Source, options: Options) -> String {
    let mut import = Import::open(source, Importer::Csv, options).unwrap();
    let survey = import.survey(&mut |_| ControlFlow::Continue(())).unwrap();
    let plan = survey.plan("", &Earlier::default(), &mut |_| false);
    let mut lines = String::new();
    for item in &plan.items {
        match &item.action {
            Action::Skip(reason) => lines.push_str(&format!("{}: skip, {reason}\n", item.path)),
            Action::Fail(reason) => lines.push_str(&format!("{}: fail, {reason}\n", item.path)),
            _ => {
                let read = import.read_item(item).unwrap();
                let json = Field::Map(read.fields).to_json();
                lines
                    .push_str(&format!("{} {}\n  {json}\n", read.collection, item.key.original_id));
            }
        }
    }
    for loss in plan.table_losses.iter().chain(&plan.losses) {
        lines.push_str(&format!("! {}\n", loss.what));
    }
    lines
}

fn dialect(text: &str, extension: &str) -> (u8, usize) {
    let dialect = Dialect::detect(text, extension, &Options::default(), &mut Vec::new());
    (dialect.delimiter, dialect.start)
}

#[track_caller]
fn check(text: impl Into<Vec<u8>>, expected: &Expect) {
    let source = MemorySource::new().with("people.csv", text);
    expected.assert_eq(&fold(&outcome(&source, Options::default())));
}

#[test]
fn a_stray_quote_that_swallows_rows_is_reported() {
    check(
        "id,note\n1,\"5 inch\n2,ok\n3,\"fine\"\n4,\"a \"\"b\"\"\"\r\n5,5\" wide\n",
        &expect![[r#"
            people people.csv#id=1
              {"id":1,"note":"5 inch\n2,ok\n3,fine\""}
            people people.csv#id=4
              {"id":4,"note":"a \"b\""}
            people people.csv#id=5
              {"id":5,"note":"5\" wide"}
            ! row on line 2 has a stray quote: it may include the following rows
        "#]],
    );
}

#[test]
fn commas_in_numbers_do_not_part_a_table_of_semicolons() {
    assert_eq!(dialect("Name;Preis, EUR\nTee;1,50\nBrot;2,10\n", "csv"), (b';', 0));
    assert_eq!(dialect("alone\n", "csv"), (b',', 0));
}

#[test]
fn contacts_and_calendars_are_no_tables() {
    check(
        "BEGIN:VCARD\r\nVERSION:4.0\r\nFN:Ana\r\nEND:VCARD\r\n",
        &expect![[r#"
            people.csv: fail, this is a vCard, not a table
        "#]],
    );
}

#[test]
fn numbers_stay_text_where_writing_them_back_would_change_them() {
    check(
        "id,whole,price,zip,phone,yes,mixed,big\n\
         1,5,1.5,01234,+49,true,1,9007199254740993\n\
         2,-7,2,99999,1e5,false,x,0.5\n\
         3,,,,,,,\n",
        &expect![[r#"
            people people.csv#id=1
              {"big":"9007199254740993","id":1,"mixed":"1","phone":"+49","price":1.5,"wh
            » ole":5,"yes":true,"zip":"01234"}
            people people.csv#id=2
              {"big":0.5,"id":2,"mixed":"x","phone":"1e5","price":2.0,"whole":-7,"yes":f
            » alse,"zip":"99999"}
            people people.csv#id=3
              {"big":null,"id":3,"mixed":null,"phone":null,"price":null,"whole":null,"ye
            » s":null,"zip":null}
            ! kept as text: "9007199254740993" on line 2 has too many digits
        "#]],
    );
}

#[test]
fn delimiters_and_encodings_are_found_out() {
    for (text, delimiter) in [
        ("a;b\n1,5;2\n3;4,5\n", b';'),
        ("a\tb\n1,5\t2,6\n", b'\t'),
        ("a|b|c\n1|2|3\n", b'|'),
        ("sep=;\na;b\n1;2\n", b';'),
        ("a,b\n\"x;y\",2\n", b','),
        ("only\none\n", b','),
        ("", b','),
    ] {
        assert_eq!(dialect(text, "csv").0, delimiter, "{text:?}");
    }
    let utf_16: Vec<u8> =
        "\u{feff}név;ár\nő;1\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    check(
        utf_16,
        &expect![[r#"
            people people.csv#row=3n25hb6cgtyeeucz2dxv.1
              {"név":"ő","ár":1}
        "#]],
    );
}

#[test]
fn ragged_rows_and_odd_headers_are_taken_and_reported() {
    check(
        "id,name,name,,__x__\n1,a,b\n1,a,b,c,d,e,f\n\n2,\"two\nlines\",,,\n",
        &expect![[r#"
            people people.csv#row=e2ojkgqyqrem3jcnb5xu.1
              {"id":1,"name":"a","name 2":"b"}
            people people.csv#row=ybflkyypp2ttzfx4eicn.1
              {"_x__":"d","column 4":"c","column 6":"e","column 7":"f","id":1,"name":"a"
            » ,"name 2":"b"}
            people people.csv#id=2
              {"_x__":null,"column 4":null,"id":2,"name":"two\nlines","name 2":null}
            ! renamed "name" to "name 2"
            ! renamed "" to "column 4"
            ! renamed "__x__" to "_x__"
            ! row on line 2 has 3 cells instead of 5
            ! row on line 3 has 7 cells instead of 5
            ! row on line 3 repeats an id and is identified by its content
        "#]],
    );
}

#[test]
fn rows_without_an_id_are_named_after_their_content() {
    check(
        "a,b\n1,2\n1,2\n3,4\n",
        &expect![[r#"
            people people.csv#row=yublc54e4eydj3znkxic.1
              {"a":1,"b":2}
            people people.csv#row=yublc54e4eydj3znkxic.2
              {"a":1,"b":2}
            people people.csv#row=36ugy5rz7v6cnirq3b3s.1
              {"a":3,"b":4}
        "#]],
    );
}

#[test]
fn tables_that_cannot_be_read_fail_with_a_reason() {
    let wide = vec!["c"; COLUMNS_MAX + 1].join(",");
    let unclosed = format!("a,b\n1,\"2\n{}", "3,4\n".repeat(300_000));
    let source = MemorySource::new()
        .with("empty.csv", "")
        .with("junk.csv", &b"\0\x01\0\x02\x03\x04"[..])
        .with("wide.csv", wide)
        .with("unclosed.csv", unclosed)
        .with("note.txt", "x");
    expect![[r#"
        empty.csv: fail, table is empty
        junk.csv: fail, not text: binary, or UTF-16 without a byte order mark
        note.txt: skip, not supported by this importer
        unclosed.csv: fail, cell on line 2 is larger than 1048576 bytes: is a quote missing?
        wide.csv: fail, table has more than 2000 columns
        ! row on line 2 opens a quote and never closes it: the rest is one cell
    "#]]
    .assert_eq(&outcome(&source, Options::default()));
}

#[test]
fn delimiters_are_counted_where_they_part_cells() {
    assert_eq!(widest_row(b"a,b\n\",,\"\",,,\",c", b','), 1);
    assert_eq!(widest_row(b"5\",,\"\n\",,\nz", b','), 4);
    assert_eq!(widest_row("\u{feff}\"a,\",,,".as_bytes(), b','), 3);
}

#[test]
fn a_quote_that_is_never_closed_is_reported_with_its_line() {
    let said = |text: &str| outcome(&MemorySource::new().with("a.csv", text), Options::default());
    for end in ["\n", "\r\n"] {
        let open = said(&["id,size", "1,4", "", "2,\"5 inch", "3,6", ""].join(end));
        assert!(open.contains("row on line 4 opens a quote"), "{open}");
        let closed = said(&["id,size", "1,\"5", "inch\""].join(end));
        assert!(!closed.contains("quote"), "{closed}");
    }
}

#[test]
fn a_stated_column_names_the_rows() {
    let source = MemorySource::new().with("a.csv", "id,code\n1,x\n2,y\n");
    let options = Options { id_column: Some("Code".to_owned()), ..Options::default() };
    assert!(outcome(&source, options).contains("a.csv#id=x"));
}

proptest! {
    #[test]
    fn any_bytes_are_rows_or_a_reason(bytes: Vec<u8>) {
        outcome(&MemorySource::new().with("a.csv", bytes), Options::default());
    }

    #[test]
    fn any_text_is_rows_or_a_reason(text in "[a,;\"\n\r\t1.\\-é]{0,60}") {
        outcome(&MemorySource::new().with("a.csv", text), Options::default());
    }

    #[test]
    fn typed_cells_lose_nothing_but_padding_zeros(
        cells in proptest::collection::vec(
            "-?0?[0-9]{1,18}(\\.[0-9]{0,3})?|true|false|NaN|inf",
            1..4,
        )
    ) {
        let mut profile = Profile::new("a", None, false);
        cells.iter().for_each(|cell| profile.add(cell, None, 1));
        let typed = profile.finish("a", b',', &mut Vec::new()).unwrap();
        let digits = |text: &str| text.replace('.', "").trim_matches(['0', '-']).to_owned();
        for cell in &cells {
            let back = match typed.value(cell, 1, &mut Vec::new()) {
                Field::Null => String::new(),
                Field::Bool(value) => value.to_string(),
                Field::Int(value) => value.to_string(),
                Field::Double(value) => value.to_string(),
                Field::Text(text) => text,
                other => panic!("{other:?}"),
            };
            prop_assert_eq!(digits(&back), digits(cell));
        }
    }
}

#[test]
fn quotes_that_swallow_rows_are_told_in_the_first_line_and_between_tabs() {
    let told = |name, text| outcome(&MemorySource::new().with(name, text), Options::default());
    assert!(told("a.csv", "id,\"name\n1,a\n2,b\n").contains("first line opens a quote"));
    assert!(told("a.csv", "id,\"name\n1,\"a\"\n2,b\n").contains("line 1 has a stray quote"));
    let inches = "id\ta\tb\n1\t\"Heroes\t5\n2\tx\t6\n3\t12\"\t7\n";
    assert!(told("a.tsv", inches).contains("line 2 has a stray quote"));
    assert!(!told("a.tsv", "id\ta\n1\t\"two\nlines\"\n").contains('!'));
}

#[test]
fn a_title_above_the_table_is_told() {
    let told = |text| outcome(&MemorySource::new().with("a.csv", text), Options::default());
    assert!(told("Account\nday;sum\n1;-800\n2;2000\n").contains("text above line 2"));
    assert!(told("Account\nday,sum\n1,-800\n2,2000\n").contains("text above line 2"));
    assert!(!told("words\none; two\nthree\nfour\n").contains('!'));
}
