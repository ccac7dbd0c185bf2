//! The JSON of a case.

use trial_streams_operators::format::json;

/// JSON as text, which keeps every digit of a number.
#[derive(Clone, Copy)]
pub struct Json<'a>(pub &'a str);

impl<'a> Json<'a> {
    pub fn get(self, name: &str) -> Json<'a> {
        Json(
            json::members(self.0)
                .unwrap_or_default()
                .iter()
                .find(|member| member.0 == name)
                .map_or("null", |member| member.1),
        )
    }

    pub fn list(self, name: &str) -> Vec<Json<'a>> {
        json::elements(self.get(name).0).unwrap_or_default().into_iter().map(Json).collect()
    }

    pub fn text(self) -> String {
        serde_json::from_str(self.0).unwrap_or_else(|_| self.0.into())
    }

    pub fn number(self, name: &str) -> Option<i64> {
        self.get(name).text().parse().ok()
    }

    pub fn is_null(self) -> bool {
        self.0 == "null"
    }
}

pub fn variants(case: Json) -> Vec<String> {
    let formats = case.list("format");
    if formats.is_empty() {
        vec![case.0.into()]
    } else {
        formats.iter().map(|format| case.0.replace("{FORMAT}", &format.text())).collect()
    }
}
