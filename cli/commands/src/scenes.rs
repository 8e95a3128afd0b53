//! The states of a model as a diagram, for `kraft durability`, `kraft check` and the Explorer.

use kraft_check::scene::{Entry, Frame, Node};

use crate::diagram::{Card, Cell, Diagram, Row};

pub(crate) const LEGEND: &str = "<p>Each card shows what a node believes after the step. A box is a record in its log. It is filled \
    if the node knows that it is committed.</p>\n";

/// The first frame is the state before the first step.
pub(crate) fn diagram(frames: &[Frame]) -> Diagram {
    let nodes = frames.iter().take(1).flat_map(|first| &first.scene.nodes);
    let row = |(index, frame): (usize, &Frame)| Row {
        label: if index == 0 { "at first".to_owned() } else { index.to_string() },
        text: frame.text.clone(),
        cards: frame.scene.nodes.iter().map(card).collect(),
        ..Row::default()
    };
    Diagram {
        lanes: nodes.map(|node| node.name.clone()).collect(),
        rows: frames.iter().enumerate().map(row).collect(),
    }
}

fn card(node: &Node) -> Card {
    let cell = |entry: &Entry| Cell { text: entry.name.clone(), is_filled: entry.is_committed };
    let cells = node.log.iter().flatten().map(cell).collect();
    Card { lines: node.facts.clone(), cells, is_faulty: node.is_faulty }
}

impl Diagram {
    /// Marks the step in which the harm is done.
    pub(crate) fn with_last_row_marked(mut self) -> Diagram {
        if let Some(last) = self.rows.last_mut() {
            last.is_signal = true;
        }
        self
    }
}
