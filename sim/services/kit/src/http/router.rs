//! Finds the handler of a request in a table of routes.

use percent_encoding::percent_decode_str;
use trial_wire::http::Method;

/// One line of an API. [`routes!`](crate::routes) writes a table of them.
#[derive(Debug)]
pub struct Route<H> {
    /// The request's method.
    pub method: Method,
    /// The path, without its first slash. `{name}` takes any segment, and a last `{name..}` takes one or more.
    pub pattern: &'static str,
    /// A function, or whatever else tells the service what to do.
    pub handler: H,
}

/// Writes a `&[Route<_>]` from lines such as `GET "subjects/{subject}" => handler,`.
///
/// A leading `under "PREFIX":` goes before every path. The first line that fits a request wins.
#[macro_export]
macro_rules! routes {
    (under $prefix:literal: $($method:ident $path:literal => $handler:expr,)*) => {
        &[$($crate::http::Route {
            method: $crate::http::Method::$method,
            pattern: concat!($prefix, $path),
            handler: $handler,
        },)*]
    };
    ($($method:ident $path:literal => $handler:expr,)*) => {
        $crate::routes!(under "": $($method $path => $handler,)*)
    };
}

/// The reason why a request has no route. Each API has its own words for these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteError {
    /// No route has the path: 404.
    NotFound,
    /// The path exists only for other methods: 405.
    WrongMethod,
}

/// A request's path and query, decoded.
#[derive(Clone, Debug)]
pub struct Target {
    /// The parts of the path, without the empty ones.
    pub segments: Vec<String>,
    query: Vec<(String, String)>,
    /// Empty until [`Target::route`] has found a route.
    pattern: &'static str,
}

impl Target {
    /// Takes a request's target apart.
    pub fn new(target: &str) -> Target {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        Target {
            segments: path.split('/').filter(|segment| !segment.is_empty()).map(decode).collect(),
            query: pairs.map(|(name, value)| (decode(name), decode(&value.replace('+', " ")))).collect(),
            pattern: "",
        }
    }

    /// Returns the handler of the first route that fits, and keeps that route's pattern for [`Target::segment`].
    ///
    /// # Errors
    /// If no route has both the path and the method.
    pub fn route<'r, H>(&mut self, method: &Method, routes: &'r [Route<H>]) -> Result<&'r H, RouteError> {
        let mut error = RouteError::NotFound;
        for route in routes {
            if !self.fits(route.pattern) {
                continue;
            }
            if route.method == method {
                self.pattern = route.pattern;
                return Ok(&route.handler);
            }
            error = RouteError::WrongMethod;
        }
        Err(error)
    }

    /// Returns true if the path fits a [`Route::pattern`].
    pub fn fits(&self, pattern: &str) -> bool {
        let mut segments = self.segments.iter();
        let fits_next = |part: &str| segments.next().is_some_and(|it| part.starts_with('{') || part == it);
        pattern.split_terminator('/').all(fits_next)
            && (segments.next().is_none() || pattern.ends_with("..}"))
    }

    /// Returns the segment in the place of a placeholder such as `{name}`, if the route has that placeholder.
    pub fn segment(&self, placeholder: &str) -> Option<&str> {
        self.segments_from(placeholder).first().map(String::as_str)
    }

    /// Returns the segments from a placeholder such as `{name..}` to the end of the path.
    pub fn segments_from(&self, placeholder: &str) -> &[String] {
        let index = self.pattern.split('/').position(|part| part == placeholder);
        index.and_then(|index| self.segments.get(index..)).unwrap_or_default()
    }

    /// Lists the values of a parameter of the query.
    pub fn parameters<'a, 'n>(&'a self, name: &'n str) -> impl Iterator<Item = &'a str> + use<'a, 'n> {
        self.query.iter().filter(move |(given, _)| given == name).map(|(_, value)| value.as_str())
    }
}

/// Returns GET for HEAD, since Java's JAX-RS servers answer both with one handler.
pub fn head_as_get(method: &Method) -> &Method {
    if method == Method::HEAD { &Method::GET } else { method }
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    static ROUTES: &[Route<&str>] = routes! {
        GET "" => "root",
        GET "topics/-" => "all",
        GET "topics/{topic}" => "get",
        PUT "topics/{topic}" => "put",
        GET "status/{id..}" => "status",
    };

    #[test]
    fn the_first_route_with_the_path_and_the_method_wins() {
        for (method, path, expected) in [
            (Method::GET, "/?a=b", Ok("root")),
            (Method::GET, "/topics/-", Ok("all")),
            (Method::PUT, "/topics/-", Ok("put")),
            (Method::GET, "//topics/orders/", Ok("get")),
            (Method::GET, "/status/a/b", Ok("status")),
            (Method::HEAD, "/topics/orders", Err(RouteError::WrongMethod)),
            (Method::GET, "/topics/orders/more", Err(RouteError::NotFound)),
            (Method::GET, "/topics", Err(RouteError::NotFound)),
            (Method::GET, "/status", Err(RouteError::NotFound)),
        ] {
            assert_eq!(Target::new(path).route(&method, ROUTES).copied(), expected, "{method} {path}");
        }
    }

    #[test]
    fn a_target_is_split_before_it_is_decoded() {
        let mut target = Target::new("/status/a%2Fb+c/%FF%?x=1+2&flag&x=%26");
        assert_eq!(target.route(head_as_get(&Method::HEAD), ROUTES), Ok(&"status"));

        assert_eq!(target.segments_from("{id..}"), ["a/b+c", "\u{fffd}%"]);
        assert_eq!(target.segment("{topic}"), None);
        assert_eq!(Vec::from_iter(target.parameters("x")), ["1 2", "&"]);
    }
}
