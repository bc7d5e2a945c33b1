//! Tables as spreadsheets and banks write them.

use std::ops::ControlFlow;

use rhizome_import::Importer::{self, Csv};
use rhizome_import::{ColumnType, DateOrder, Earlier, Import, Options, Place, body_hash};
use serde_json::{Value, json};

use crate::support::{Run, case, case_bytes, file, known, time};

#[test]
fn untidy_tables_give_the_right_rows() {
    for (name, column, expected, warning) in [
        ("padded-title", "days", json!([3, 1, 7]), "text above line 3"),
        ("bank-preamble", "Amount", json!([-3.2, -1.5, -7.9]), "text above line 4"),
        ("notes-preamble", "Firm", json!(["Mill", "Forge", "Press"]), "text above line 4"),
        ("title-semicolon", "amount", json!([3.2, 1.5, 7.9]), "text above line 2"),
        ("no-header", "column 2", json!([-3.25, -1.5, -7.95]), "looks like data"),
        ("blank-rows", "days", json!([3, 1]), ""),
        ("spaces-line", "days", json!([3, 1]), ""),
        ("space-quote", "place", json!(["Porto, north", "Graz, old town"]), ""),
        ("space-quote", "age", json!([31, 44]), ""),
        ("misread/plain", "city", json!(["Łódź", "Gdańsk", "Opole"]), "windows-1250"),
        ("prices", "price", json!([9.5, 24.99, 120.0]), ""),
        ("prices", "paid", json!([true, false, true]), ""),
    ] {
        let run = Run::new(&*case(&format!("{name}.csv")), Csv);
        assert_eq!(run.column(column), expected, "{name}");
        assert_eq!(run.report.lines().count(), usize::from(!warning.is_empty()), "{name}");
        run.reports(warning);
    }
}

#[test]
fn detection_does_not_damage_tables_that_only_look_untidy() {
    for (text, column, expected, warning) in [
        (",b\n0,x\n1,y\n", "b", json!(["x", "y"]), ""),
        ("a,b,,d\nk,l,m,n\no,p,q,r\n", "a", json!(["k", "o"]), ""),
        ("a,b,c,d\nk,,,\no,p,q,r\n", "a", json!(["k", "o"]), ""),
        ("land,2020,2021\nA,1,2\nB,3,4\n", "2021", json!([2, 4]), "--no-header"),
        ("Report, March\na,b,c\n1,2,3\n4,5,6\n", "c", json!([3, 6]), "Report"),
        ("Report\n\na;b\nx;2\n", "b", json!([2]), "Report"),
        ("a;b\n1,5;1.200\n2,5;7\n", "b", json!([1200, 7]), ""),
        ("a\n(1.25)\n1.5E+02\n", "a", json!([-1.25, 150.0]), ""),
        ("a,b\nx,1\nTotal,1\n", "b", json!([1, 1]), "looks like a total"),
        ("version\n1.10\n1.9\n", "version", json!(["1.10", "1.9"]), ""),
        ("a;b\nx;1.234,50\ny;7\n", "b", json!([1234.5, 7.0]), ""),
        ("a;b\nx;1,234\ny;7\n", "b", json!(["1,234", "7"]), "ambiguous"),
        ("a\n1\n2\nn/a\n", "a", json!(["1", "2", "n/a"]), "\"n/a\" on line 4"),
    ] {
        let run = Run::new(&file("t.csv", text), Csv);
        assert_eq!(run.column(column), expected, "{text}");
        run.reports(warning);
    }
}

#[test]
fn options_resolve_ambiguous_tables() {
    let types = [("sum", ColumnType::DecimalComma), ("n", ColumnType::Text)];
    let options = Options {
        header_row: Some(2),
        separator: Some('~'),
        date_order: Some(DateOrder::Dmy),
        column_types: types.map(|(name, kind)| (name.to_owned(), kind)).into(),
        ..Options::default()
    };
    let run = |text| Run::with(&file("t.csv", text), Csv, options.clone(), &Earlier::default());
    let good = run("a~b~c\nday~sum~n\n01/02/2024~1,234 €~5\n");
    assert_eq!(
        ["day", "sum", "n"].map(|it| good.column(it)[0].clone()),
        [time("2024-02-01T00:00Z"), json!(1.234), json!("5")]
    );
    run("title\nday~n\n1~2\n").reports("no column \"sum\"; the columns are day, n");
}

#[test]
fn moving_a_column_changes_no_row() {
    let list = |name| file("list.csv", case_bytes(name));
    assert_eq!(
        Run::new(&list("columns-before.csv"), Csv).then(&list("columns-after.csv"), Csv),
        [0, 0, 2]
    );
}

#[test]
fn what_the_released_version_imported_is_not_duplicated() {
    let recorded: Value =
        serde_json::from_str(include_str!("../../fixtures/released-items.json")).unwrap();
    for (name, items) in recorded.as_object().unwrap() {
        let mut earlier = Earlier::default();
        for item in items.as_array().unwrap() {
            let id = item["originalId"].as_str().unwrap();
            earlier.items.insert(
                id.to_owned(),
                known(item["contentHash"].as_str().unwrap().parse().unwrap()),
            );
            earlier
                .bodies
                .extend(item["body"].as_str().map(|body| (id.to_owned(), body_hash(body))));
        }
        let (source, importer) =
            (case(name), Importer::named(items[0]["source"].as_str().unwrap()).unwrap());
        let mut import = Import::open(&*source, importer, Options::default()).unwrap();
        let survey = import.survey(&mut |_| ControlFlow::Continue(())).unwrap();
        assert!(!importer.is_scoped() || survey.continues(&earlier, Place::OtherDevice), "{name}");
        // The release took this file's first row for a header.
        let missed = u64::from(name == "no-header.csv");
        assert_eq!(survey.plan("", &earlier, &mut |_| false).totals.new, missed, "{name}");
    }
}
