//! The clauses of `SELECT`.

use sqlparser::tokenizer::Token;
use trial_streams_operators::value::DAY_MS;
use trial_streams_operators::{JoinWindows, Windows};

use super::{
    Cursor, Emit, ExprNode, JoinClause, JoinCondition, JoinType, Name, OrderKey, Relation, Select,
    SelectItem, WindowClause,
};
use crate::error::{Mistake, Result, bail, ensure};

const UNITS: [(&str, i64); 5] =
    [("MILLISECONDS", 1), ("SECONDS", 1000), ("MINUTES", 60_000), ("HOURS", 3_600_000), ("DAYS", DAY_MS)];
const JOINS_MAX: usize = 20;

/// Returns the length of a unit of time, given in upper case and in the singular or plural.
pub fn unit_ms(name: &str, at: usize) -> Result<i64> {
    let unit = UNITS.iter().find(|(unit, _)| *unit == name || unit.strip_suffix('S') == Some(name));
    unit.map(|unit| unit.1)
        .ok_or_else(|| Mistake::unknown(at, "unit of time", name, &UNITS.map(|unit| unit.0)))
}

impl Cursor<'_, '_> {
    pub fn select(&mut self) -> Result<Select> {
        let at = self.at();
        self.expect("SELECT")?;
        let items = self.list(Self::select_item)?;
        self.expect("FROM")?;
        let mut select = Select {
            at,
            items,
            from: self.relation()?,
            joins: self.joins()?,
            window: self.after("WINDOW", Self::window)?,
            filter: self.condition("WHERE")?,
            group_by: self.after("GROUP", Self::keys)?.unwrap_or_default(),
            partition_by: self.after("PARTITION", Self::keys)?.unwrap_or_default(),
            having: self.condition("HAVING")?,
            emit: self.emit()?,
            order_by: self.after("ORDER BY", |this| this.list(Self::order_key))?.unwrap_or_default(),
            limit: None,
        };
        if let Some(key) = select.order_by.first() {
            ensure!(
                select.emit.is_none() && self.emit()?.is_none(),
                key.node.at,
                "a query with EMIT never ends, so it cannot be sorted; remove EMIT to rank the current rows, or follow a ranking with TOPK over a table"
            );
        }
        select.limit = self.after("LIMIT", Self::count)?;

        if self.sees_any(&[
            "JOIN",
            "WITHIN",
            "WINDOW",
            "WHERE",
            "GROUP",
            "PARTITION",
            "HAVING",
            "EMIT",
            "ORDER BY",
        ]) {
            bail!(
                self.at(),
                "this clause is out of place; the order is FROM, JOIN, WITHIN, ON, WINDOW, WHERE, GROUP BY, PARTITION BY, HAVING, EMIT or ORDER BY, LIMIT"
            );
        }
        Ok(select)
    }

    fn emit(&mut self) -> Result<Option<Emit>> {
        self.after("EMIT", |this| this.choose(&[("CHANGES", Emit::Changes), ("FINAL", Emit::Final)]))
    }

    fn order_key(&mut self) -> Result<OrderKey> {
        let node = self.expression()?;
        let is_descending = !self.eat("ASC") && self.eat("DESC");
        let nulls_first = self.after("NULLS", |this| this.choose(&[("FIRST", true), ("LAST", false)]))?;
        Ok(OrderKey { node, is_descending, nulls_first: nulls_first.unwrap_or(false) })
    }

    fn select_item(&mut self) -> Result<SelectItem> {
        let at = self.at();
        if self.eat_token(Token::Mul) {
            return Ok(SelectItem::All { source: None, at });
        }
        if (self.peek(1), self.peek(2)) == (&Token::Period, &Token::Mul) {
            let source = Some(self.name()?.text);
            self.skip(2);
            return Ok(SelectItem::All { source, at });
        }
        Ok(SelectItem::One { node: self.expression()?, alias: self.alias()? })
    }

    fn alias(&mut self) -> Result<Option<Name>> {
        let is_bare = self.sees_name()
            && !self.sees_any(&["EMIT", "PARTITION BY", "ORDER BY"])
            && self.unsupported().is_none();
        (is_bare || self.eat("AS")).then(|| self.name()).transpose()
    }

    fn relation(&mut self) -> Result<Relation> {
        self.refuse_subquery()?;
        let name = self.name()?;
        Ok(Relation { alias: self.alias()?.unwrap_or_else(|| name.clone()), name })
    }

    fn joins(&mut self) -> Result<Vec<JoinClause>> {
        let mut joins = Vec::new();
        while let (at, Some(ty)) = (self.at(), self.join_type()?) {
            ensure!(joins.len() < JOINS_MAX, at, "the query has more than {JOINS_MAX} joins; split it");
            let relation = self.relation()?;
            let within = self.after("WITHIN", Self::within)?;
            self.expect("ON")?;
            joins.push(JoinClause { at, ty, relation, within, on: self.expression()? });
        }
        Ok(joins)
    }

    fn join_type(&mut self) -> Result<Option<JoinType>> {
        let outer = [("LEFT", JoinType::Left), ("RIGHT", JoinType::Right), ("FULL", JoinType::Full)];
        let Ok(ty) = self.choose(&outer) else {
            return Ok((self.eat("JOIN") || self.eat("INNER JOIN")).then_some(JoinType::Inner));
        };
        self.choose(&[("JOIN", Some(ty)), ("OUTER JOIN", Some(ty))])
    }

    fn within(&mut self) -> Result<JoinWindows> {
        let at = self.at();
        let spans = if *self.peek(0) == Token::LParen {
            self.parenthesized(Self::duration_ms)?
        } else {
            vec![self.duration_ms()?; 2]
        };
        let [before_ms, after_ms] = spans[..] else {
            bail!(at, "write WITHIN 1 HOUR, or WITHIN (1 MINUTE, 1 HOUR) for before and after")
        };
        Ok(JoinWindows { before_ms, after_ms, grace_ms: self.after("GRACE PERIOD", Self::duration_ms)? })
    }

    fn window(&mut self) -> Result<WindowClause> {
        type Shape = fn(i64) -> Windows;

        // The grammar allows a name, which nothing uses.
        self.skip(usize::from(self.word(1).is_some() && *self.peek(2) == Token::LParen));
        let at = self.at();
        let is_session = self.sees("SESSION");
        let shape = self.choose::<Option<Shape>>(&[
            ("TUMBLING", Some(Windows::tumbling)),
            ("HOPPING", None),
            ("SESSION", Some(Windows::session)),
            ("SLIDING", Some(Windows::sliding)),
        ])?;

        self.expect_token(Token::LParen)?;
        if !is_session {
            self.expect("SIZE")?;
        }
        let size_ms = self.duration_ms()?;

        let mut options = [None; 3];
        while self.eat_token(Token::Comma) {
            const OPTIONS: [(&str, usize); 3] = [("ADVANCE BY", 0), ("RETENTION", 1), ("GRACE PERIOD", 2)];
            let at = self.at();
            let option = self.choose(&OPTIONS)?;
            ensure!(options[option].is_none(), at, "{} is given twice; remove one", OPTIONS[option].0);
            options[option] = Some(self.duration_ms()?);
        }
        self.expect_token(Token::RParen)?;

        let [advance_ms, retention_ms, grace_ms] = options;
        let shape = match (shape, advance_ms) {
            (Some(shape), None) => shape(size_ms),
            (None, Some(advance_ms)) => Windows::hopping(size_ms, advance_ms),
            _ => bail!(
                at,
                "HOPPING and ADVANCE BY go together, as in HOPPING (SIZE 30 SECONDS, ADVANCE BY 10 SECONDS)"
            ),
        };
        Ok(WindowClause { at, shape, size_ms, grace_ms, retention_ms })
    }

    fn duration_ms(&mut self) -> Result<i64> {
        let at = self.at();
        let count = self.count()?;
        let unit = self.name().map_err(|_| self.expected("a unit such as SECONDS"))?;
        let ms = i128::from(count) * i128::from(unit_ms(&unit.text, unit.at)?);
        ensure!(ms < 1 << 56, at, "the duration is too long; use less than two million years");
        Ok(ms as i64)
    }

    fn condition(&mut self, keyword: &'static str) -> Result<Option<JoinCondition>> {
        let start = self.at();
        let node = self.after(keyword, Self::expression)?;
        let words: Vec<_> = self.dialect.text[start..self.at()].split_whitespace().collect();
        Ok(node.map(|node| JoinCondition { node, text: words.join(" ") }))
    }

    /// Reads `BY a, b` or `BY (a, b)`.
    fn keys(&mut self) -> Result<Vec<ExprNode>> {
        self.expect("BY")?;
        let mut depth = 0;
        for ahead in 0.. {
            match self.peek(ahead) {
                Token::LParen => depth += 1,
                _ if depth == 0 => break,
                Token::LBracket => depth += 1,
                Token::RParen | Token::RBracket => depth -= 1,
                Token::Comma if depth == 1 => return self.parenthesized(Self::expression),
                Token::EOF => break,
                _ => {}
            }
        }
        self.list(Self::expression)
    }
}
