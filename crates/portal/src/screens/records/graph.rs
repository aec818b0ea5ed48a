//! Lays out a link graph in columns by distance from the record, so that no two boxes overlap.

use std::collections::BTreeMap;

use client::v1;
use serde::Serialize;

const BOX_WIDTH: usize = 220;
const COLUMN: usize = 380;
const ROW: usize = 84;
const MARGIN: usize = 8;
/// How far a link within one column curves out.
const CURVE_OFFSET: usize = 80;
const LABEL_HEIGHT: usize = 15;

#[derive(Serialize)]
pub struct Graph {
    width: usize,
    height: usize,
    box_width: usize,
    nodes: Vec<Node>,
    edges: Vec<Edge>,
}

#[derive(Serialize)]
struct Node {
    record: v1::LinkedRecord,
    x: usize,
    y: usize,
}

#[derive(Serialize)]
struct Edge {
    link: v1::LinkRecord,
    from: v1::LinkedRecord,
    to: v1::LinkedRecord,
    /// SVG path data.
    path: String,
    /// The position of the label.
    x: usize,
    y: usize,
}

/// Positions for the `nodes` and `edges` of a `LinksResponse`. A node's position is the middle of its left side.
pub fn lay_out(nodes: &[v1::LinkedRecord], edges: &[v1::LinkRecord]) -> Graph {
    let columns: Vec<_> = nodes.chunk_by(|a, b| a.distance == b.distance).collect();
    let height = columns.iter().map(|column| column.len()).max().unwrap_or_default() * ROW;
    let (mut positions, mut boxes, mut width) = (BTreeMap::new(), Vec::new(), 0);
    for (across, column) in columns.iter().enumerate() {
        for (down, node) in column.iter().enumerate() {
            let (x, y) = (MARGIN + across * COLUMN, (height - column.len() * ROW + ROW) / 2 + down * ROW);
            positions.insert(&node.id, ((x, y), node));
            boxes.push(Node { record: node.clone(), x, y });
            width = x + BOX_WIDTH + MARGIN;
        }
    }
    let (mut lines, mut labels) = (Vec::new(), BTreeMap::new());
    for edge in edges {
        let Some((&(start, from), &(end, to))) = positions.get(&edge.from).zip(positions.get(&edge.to)) else {
            continue;
        };
        let side = |x, other_x| if x <= other_x { x + BOX_WIDTH } else { x };
        let ((x1, y1), (x2, y2)) = ((side(start.0, end.0), start.1), (side(end.0, start.0), end.1));
        let bend = if x1 == x2 { x1 + CURVE_OFFSET } else { (x1 + x2) / 2 };
        let (x, y) = ((x1 + x2 + 6 * bend) / 8, (y1 + y2) / 2);
        // Labels that would fall on one spot are stacked.
        let above = *labels.entry((x, y)).and_modify(|count| *count += 1).or_insert(0);
        let path = format!("M{x1} {y1}C{bend} {y1} {bend} {y2} {x2} {y2}");
        let (link, from, to) = (edge.clone(), from.clone(), to.clone());
        lines.push(Edge { link, from, to, path, x, y: y + above * LABEL_HEIGHT });
        width = width.max(x + CURVE_OFFSET);
    }
    Graph { width, height, box_width: BOX_WIDTH, nodes: boxes, edges: lines }
}
