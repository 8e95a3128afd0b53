//! Draws what happens over time, as SVG: a lane for each party, and a row for each step.
//!
//! ```text
//!           broker 1     broker 2
//!   label  ┌─────────┐  ┌─────────┐  the text of the step      a row with cards: the models
//!          │ leads A │  │ follows │
//!          └─────────┘  └─────────┘
//!   label       ├───────────▶│       the text of the step      a row with an arrow: the crash test
//! ```

use crate::xml::escaped;

/// The picture has its own style, because stateright's Explorer shows it, too.
const STYLE: &str = "\
.lanes { font: 14px system-ui, sans-serif; fill: CanvasText; background: Canvas; max-width: 100%; height: auto; min-width: 40rem }
.lanes line { stroke: #8888 }
.lanes path { stroke: #2f7bd1; stroke-width: 2; fill: none }
.lanes rect { stroke: #888; fill: Canvas }
.lanes .card { font-size: 12px }
.lanes .same text { opacity: .55 }
.lanes .signal path, .lanes .faulty > rect { stroke: #d1452e }
.lanes .signal > text, .lanes .faulty > text { fill: #d1452e }
.lanes .cell rect { stroke: #2f7bd1 }
.lanes .filled rect { fill: #2f7bd1 }
.lanes .filled text { fill: #fff; opacity: 1 }";

// All lengths are in pixels.
const LABEL_WIDTH: usize = 70;
const LINE_HEIGHT: usize = 18;
const GAP: usize = 6;
/// SVG cannot measure a text before it is shown, so these are estimates for a letter: in the text of a step, and on a card.
const LETTER_WIDTH: usize = 8;
const CARD_LETTER_WIDTH: usize = 7;
/// The text of a step gets what the lanes leave of this width, but at least so many letters in a line.
const USUAL_WIDTH: usize = 1100;
const FEWEST_LETTERS: usize = 40;

pub(crate) struct Diagram {
    pub lanes: Vec<String>,
    pub rows: Vec<Row>,
}

#[derive(Default)]
pub(crate) struct Row {
    /// The time or the number of the step.
    pub label: String,
    pub text: String,
    /// The step is a fault or its consequence, and is drawn in red.
    pub is_signal: bool,
    pub arrow: Option<Arrow>,
    /// None, or one for each lane.
    pub cards: Vec<Card>,
}

/// A message between the lanes with these indexes.
pub(crate) struct Arrow {
    pub from: usize,
    pub to: usize,
}

/// The state of one party after a step.
#[derive(PartialEq)]
pub(crate) struct Card {
    pub lines: Vec<String>,
    /// A row of boxes below the lines, such as the records of a log.
    pub cells: Vec<Cell>,
    pub is_faulty: bool,
}

#[derive(PartialEq)]
pub(crate) struct Cell {
    pub text: String,
    pub is_filled: bool,
}

impl Diagram {
    pub(crate) fn svg(&self) -> String {
        let names = self.lanes.iter().map(|name| name.chars().count() * LETTER_WIDTH);
        let cards = self.rows.iter().flat_map(|row| &row.cards).map(Card::width);
        let lane_width = names.chain(cards).max().unwrap_or(0) + GAP;
        let text_x = LABEL_WIDTH + lane_width * self.lanes.len() + GAP;
        let letters = (USUAL_WIDTH.saturating_sub(text_x) / LETTER_WIDTH).max(FEWEST_LETTERS);
        let mut pen =
            Pen { lane_width, text_x, letters, y: LINE_HEIGHT + 2 * GAP, shapes: String::new() };
        let mut earlier: &[Card] = &[];
        for row in &self.rows {
            pen.draw(row, earlier);
            earlier = &row.cards;
        }
        let (width, height, mut lifelines) =
            (text_x + letters * LETTER_WIDTH, pen.y, String::new());
        for (index, name) in self.lanes.iter().enumerate() {
            let (x, name) = (pen.middle_of(index), escaped(name));
            lifelines += &format!(
                "<text x=\"{x}\" y=\"16\" text-anchor=\"middle\">{name}</text><line x1=\"{x}\" x2=\"{x}\" y1=\"24\" y2=\"{height}\"/>\n"
            );
        }
        format!(
            "<svg class=\"lanes\" width=\"{width}\" viewBox=\"0 0 {width} {height}\" role=\"group\" aria-label=\"timeline\">\n\
             <style>\n{STYLE}\n</style>\n{lifelines}{}</svg>\n",
            pen.shapes
        )
    }
}

/// Draws the rows from the top down.
struct Pen {
    lane_width: usize,
    text_x: usize,
    /// A line of a step's text has at most so many letters.
    letters: usize,
    /// The top of the next row.
    y: usize,
    shapes: String,
}

impl Pen {
    fn middle_of(&self, lane: usize) -> usize {
        LABEL_WIDTH + self.lane_width * lane + (self.lane_width - GAP) / 2
    }

    /// A card that equals the `earlier` one in its lane is pale, so that the eye finds what has changed.
    fn draw(&mut self, row: &Row, earlier: &[Card]) {
        let (top, lines) = (self.y, wrapped(&row.text, self.letters));
        let card_height = row.cards.iter().map(Card::height).max().unwrap_or(0);
        let class = if row.is_signal { "signal" } else { "step" };
        let (x, y, label) = (LABEL_WIDTH - 2 * GAP, top + LINE_HEIGHT, escaped(&row.label));
        self.shapes += &format!(
            "<g class=\"{class}\"><text x=\"{x}\" y=\"{y}\" text-anchor=\"end\">{label}</text>"
        );
        self.shapes += &text(self.text_x, top, &lines);
        if let Some(arrow) = &row.arrow {
            let (from, to, y) = (self.middle_of(arrow.from), self.middle_of(arrow.to), y - 5);
            // The two strokes of the arrow's head point back from its tip.
            let back = if from < to { -8 } else { 8 };
            self.shapes += &format!("<path d=\"M{from} {y}H{to}m{back} -5L{to} {y}l{back} 5\"/>");
        }
        for (lane, card) in row.cards.iter().enumerate() {
            let (x, width) = (LABEL_WIDTH + self.lane_width * lane, self.lane_width - GAP);
            let faulty = if card.is_faulty { " faulty" } else { "" };
            let same = if earlier.get(lane) == Some(card) { " same" } else { "" };
            self.shapes += &format!(
                "<g class=\"card{faulty}{same}\"><rect x=\"{x}\" y=\"{top}\" width=\"{width}\" height=\"{card_height}\" rx=\"4\"/>{}{}</g>",
                text(x + GAP, top, &card.lines),
                card.cells_at(x + GAP, top + card_height - LINE_HEIGHT - GAP)
            );
        }
        self.shapes += "</g>\n";
        self.y += card_height.max(lines.len() * LINE_HEIGHT) + 2 * GAP;
    }
}

impl Card {
    fn width(&self) -> usize {
        let lines = self.lines.iter().map(|line| line.chars().count() * CARD_LETTER_WIDTH);
        lines.chain([self.cells.iter().map(Cell::width).sum()]).max().unwrap_or(0) + 2 * GAP
    }

    fn height(&self) -> usize {
        let cells = if self.cells.is_empty() { 0 } else { LINE_HEIGHT + GAP };
        self.lines.len() * LINE_HEIGHT + GAP + cells + 2
    }

    fn cells_at(&self, mut x: usize, y: usize) -> String {
        let mut shapes = String::new();
        for cell in &self.cells {
            let (width, filled) = (cell.width() - 2, if cell.is_filled { " filled" } else { "" });
            shapes += &format!(
                "<g class=\"cell{filled}\"><rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{LINE_HEIGHT}\"/>\
                 <text x=\"{}\" y=\"{y}\" dy=\"13\" text-anchor=\"middle\">{}</text></g>",
                x + width / 2,
                escaped(&cell.text)
            );
            x += cell.width();
        }
        shapes
    }
}

impl Cell {
    fn width(&self) -> usize {
        self.text.chars().count() * CARD_LETTER_WIDTH + 3 * GAP
    }
}

fn text(x: usize, top: usize, lines: &[String]) -> String {
    let line =
        |line: &String| format!("<tspan x=\"{x}\" dy=\"{LINE_HEIGHT}\">{} </tspan>", escaped(line));
    format!("<text y=\"{top}\">{}</text>", String::from_iter(lines.iter().map(line)))
}

/// Breaks a text into lines of at most so many letters, at spaces where there are some.
fn wrapped(text: &str, letters: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for mut rest in text.lines() {
        while let Some((limit, _)) = rest.char_indices().nth(letters) {
            let (line, next) = rest.split_at(rest[..limit].rfind(' ').unwrap_or(limit));
            lines.push(line.to_owned());
            rest = next.trim_start();
        }
        lines.push(rest.to_owned());
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_is_broken_at_spaces_and_a_long_word_anywhere() {
        assert_eq!(wrapped("one two three\nüüüüüüüüüü", 8), ["one two", "three", "üüüüüüüü", "üü"]);
    }

    #[test]
    fn no_name_or_text_becomes_markup() {
        let bad = || "<b>".to_owned();
        let cells = vec![Cell { text: bad(), is_filled: true }];
        let cards = vec![Card { lines: vec![bad()], cells, is_faulty: false }];
        let rows = vec![Row { label: bad(), text: bad(), cards, ..Row::default() }];
        let svg = Diagram { lanes: vec![bad()], rows }.svg();
        assert_eq!((svg.matches("&lt;b&gt;").count(), svg.contains("<b>")), (5, false), "{svg}");
    }
}
