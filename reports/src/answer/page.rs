//! Renders an answer as a self-contained page: the frame, the menu, the header with its picture, and the sections.

use maud::{Html, html};

use super::Part::{Causes, Context, Figures, Fixes, Gaps, Next, Notes, OtherProblems, Warnings};
use super::{Answer, AnswerKind};
use crate::layout::{Phrase, Section, ToHtml, already_escaped, marked, printable, unbroken};

const STYLE: &str = include_str!("../layout/style.css");

/// An answer with what only a browser shows.
#[derive(Debug, Default)]
pub struct Page {
    /// The title of the browser's tab.
    pub title: String,
    /// The CSS that follows the common style sheet.
    pub style: String,
    /// The answer, with which the page opens.
    pub answer: Answer,
    /// The markup of the picture that shows the answer, or empty.
    pub picture: String,
    /// The details.
    pub sections: Vec<Section>,
    /// The markup of the footer's content, or empty.
    pub footer: String,
}

impl ToHtml for Page {
    fn to_html(&self) -> String {
        printable(html! {
            (already_escaped("<!doctype html>\n"))
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    link rel="icon" href="data:,";
                    title { (self.title) }
                    style { "\n" (already_escaped(STYLE)) (already_escaped(&self.style)) }
                }
                body {
                    main {
                        "\n" (self.menu())
                        "\n" (self.header()) "\n"
                        @for section in &self.sections { (section.markup()) }
                        @if !self.footer.is_empty() { footer { (already_escaped(&self.footer)) } }
                    }
                }
            }
            "\n"
        })
    }
}

impl Page {
    /// A popover closes by Escape and by a click outside, without a script.
    fn menu(&self) -> Html {
        let is_shown = |section: &&Section| !section.id.is_empty() && !section.blocks.is_empty();
        html! {
            button.menu popovertarget="menu" { "Menu" }
            nav #menu popover onclick="this.hidePopover()" {
                a href="#" { "Verdict" }
                @for section in self.sections.iter().filter(is_shown) {
                    a href={ "#" (section.id) } {
                        @for phrase in section.title.phrases() {
                            @if !matches!(phrase, Phrase::Aside(_)) { (phrase.markup()) }
                        }
                    }
                }
            }
        }
    }

    /// Only the verdict and its reasons stand above the picture, so that it fits on the first screen.
    fn header(&self) -> Html {
        let answer = &self.answer;
        html! {
            header class=[(answer.kind == AnswerKind::Check).then_some("run")] {
                (answer.opening())
                @if !self.picture.is_empty() { div.lead { "\n" (already_escaped(&self.picture)) } "\n" }
                (answer.lines(&[Figures, OtherProblems, Warnings, Notes, Next]).markup())
            }
        }
    }
}

impl Answer {
    /// Renders what happened, why, and what to change, for a finding further down a page.
    pub fn finding(&self) -> Html {
        html! {
            @if let Some((first, others)) = self.happened.split_first() {
                p.happened { (marked(first)) }
                @if !others.is_empty() { p { (marked(&others.join(" "))) } }
                "\n"
            }
            (self.lines(&[Gaps, Causes, Fixes]).markup())
        }
    }

    fn opening(&self) -> Html {
        let badge = html! {
            @if let Some((class, words)) = self.verdict.as_ref().map(super::Badge::look) {
                span class={ "badge " (class) } { (words) }
            }
        };
        match self.kind {
            AnswerKind::Check => html! {
                h1 { (self.subject) " " (badge) } "\n"
                (self.context.markup())
                (self.finding())
            },
            AnswerKind::Measurement => html! {
                @if !self.subject.is_empty() { p.target { (self.subject) } }
                @if self.verdict.is_some() { p { (badge) } }
                @for headline in &self.happened { h1.answer { (marked(&unbroken(headline))) } "\n" }
                (self.lines(&[Context, Gaps, Causes, Fixes]).markup())
            },
        }
    }
}
