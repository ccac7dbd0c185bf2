//! Functions on dates and times.

use trial_java::calendar;
use trial_streams_operators::Value;
use trial_streams_operators::value::DAY_MS;

use super::Kind::*;
use super::{Args, Function, function, of};

pub(super) static FUNCTIONS: &[Function] = &[
    function("CONVERT_TZ", &[Timestamp, TimeZone, TimeZone], Timestamp, convert_zone),
    function("DATEADD", &[Unit, Int, Date], Date, |a| date(shift(a, 1, DAY_MS)?)),
    function("DATESUB", &[Unit, Int, Date], Date, |a| date(shift(a, -1, DAY_MS)?)),
    function("DATETOSTRING", &[Int, TimeFormat], Str, format_date),
    function("FORMAT_DATE", &[Date, TimeFormat], Str, format_date),
    function("FORMAT_TIME", &[Time, TimeFormat], Str, format_time),
    function("FORMAT_TIMESTAMP", &[Timestamp, TimeFormat, Optional, TimeZone], Str, |a| format(a, 1)),
    function("FROM_DAYS", &[Int], Date, |a| date(a.int(0)? * DAY_MS)),
    function("FROM_UNIXTIME", &[BigInt], Timestamp, |a| a.int(0).map(Value::Timestamp)),
    function("PARSE_DATE", &[Str, TimeFormat], Date, parse_date),
    function("PARSE_TIME", &[Str, TimeFormat], Time, |a| {
        parsed(a, calendar::parse_time(a.str(0)?, a.time_format(1)?)).map(time)
    }),
    function("PARSE_TIMESTAMP", &[Str, TimeFormat, Optional, TimeZone], Timestamp, |a| {
        parse(a).map(Value::Timestamp)
    }),
    function("STRINGTODATE", &[Str, TimeFormat], Int, |a| {
        of((parsed(a, calendar::parse_date(a.str(0)?, a.time_format(1)?))? / DAY_MS) as i32)
    }),
    function("STRINGTOTIMESTAMP", &[Str, TimeFormat, Optional, TimeZone], BigInt, |a| of(parse(a)?)),
    function("TIMEADD", &[Unit, Int, Time], Time, |a| shift(a, 1, 1).map(time)),
    function("TIMESUB", &[Unit, Int, Time], Time, |a| shift(a, -1, 1).map(time)),
    function("TIMESTAMPADD", &[Unit, Int, Timestamp], Timestamp, |a| shift(a, 1, 1).map(Value::Timestamp)),
    function("TIMESTAMPSUB", &[Unit, Int, Timestamp], Timestamp, |a| shift(a, -1, 1).map(Value::Timestamp)),
    function("TIMESTAMPTOSTRING", &[BigInt, TimeFormat, Optional, TimeZone], Str, |a| format(a, 1)),
    function("UNIX_DATE", &[Optional, Date], Int, |a| of(given_or_now(a, DAY_MS)? as i32)),
    function("UNIX_TIMESTAMP", &[Optional, Timestamp], BigInt, |a| of(given_or_now(a, 1)?)),
];

fn date(ms: i64) -> Option<Value> {
    (ms / DAY_MS).try_into().ok().map(Value::Date)
}

fn time(ms: i64) -> Value {
    Value::Time(ms.rem_euclid(DAY_MS) as i32)
}

/// Adds an interval to a value that counts in steps of `step_ms`.
fn shift(args: &Args, sign: i64, step_ms: i64) -> Option<i64> {
    (args.int(2)? * step_ms).checked_add(sign * args.int(0)? * args.int(1)?)
}

fn given_or_now(args: &Args, step_ms: i64) -> Option<i64> {
    if args.values.is_empty() { Some(args.record.context.wall_ms() / step_ms) } else { args.int(0) }
}

fn format(args: &Args, step_ms: i64) -> Option<Value> {
    of(calendar::format(args.int(0)? * step_ms, args.time_format(1)?, &args.zone(2)?)?)
}

fn format_date(args: &Args) -> Option<Value> {
    let fits = calendar::needs_only(args.str(1)?, calendar::DATE_LETTERS);
    args.require(fits, "a date has no time of day or zone; use FORMAT_TIMESTAMP")?;
    format(args, DAY_MS)
}

fn format_time(args: &Args) -> Option<Value> {
    let fits = calendar::needs_only(args.str(1)?, calendar::TIME_LETTERS);
    args.require(fits, "a time of day has no date or zone; use FORMAT_TIMESTAMP")?;
    format(args, 1)
}

fn parse(args: &Args) -> Option<i64> {
    parsed(args, calendar::parse(args.str(0)?, args.time_format(1)?, &args.zone(2)?))
}

fn parse_date(args: &Args) -> Option<Value> {
    let now_ms = || args.record.context.wall_ms();
    let ms = parsed(args, calendar::parse_leniently(args.str(0)?, args.time_format(1)?, &now_ms))?;
    args.require(ms % DAY_MS == 0, "a date has no time of day; use PARSE_TIMESTAMP")?;
    date(ms)
}

fn parsed(args: &Args, ms: Option<i64>) -> Option<i64> {
    args.check(ms.ok_or("the text is no valid time in this format"))
}

fn convert_zone(args: &Args) -> Option<Value> {
    let ms = args.int(0)?;
    ms.checked_add(args.zone(2)?.offset_ms(ms) - args.zone(1)?.offset_ms(ms)).map(Value::Timestamp)
}
