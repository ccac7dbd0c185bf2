//! The message for each line of `mistakes.txt`.

use crate::session::Session;

#[test]
fn mistakes_get_a_place_and_a_fix() {
    let shop = Session::shop();
    let messages: Vec<_> = include_str!("mistakes.txt")
        .lines()
        .map(|sql| format!("{}\n", shop.clone().run(sql).expect_err(sql)))
        .collect();
    expect_test::expect_file!["mistakes.golden"].assert_eq(&messages.concat());
}

#[test]
fn places_count_from_the_start_of_the_script() {
    let script = "SHOW TABLES;\r\nSELECT id,\r\n\t'ü' + nothing FROM orders";
    let error = Session::shop().run(script).unwrap_err();
    assert_eq!((error.line, error.column, &script[error.offset..]), (3, 8, "nothing FROM orders"));
}
