#!/usr/bin/env python3
"""Checks that released_items.py reports breaks and accepts moves."""

import tempfile
import unittest
from pathlib import Path

from public_items import Workspace
from released_items import listing, protocol_breaks, rust_breaks

RELEASED = """
macro_rules! kinds { ($($kind:ident),+) => { pub enum Kind { $($kind),+ } }; }
kinds!(Person, Vehicle);
#[derive(Clone)]
pub struct Hit { pub kind: Kind, pub score: u8 }
impl Hit { pub fn new(kind: Kind) -> Self { todo!() } }
pub trait Clock { fn now(&self) -> u64; }
pub mod limits { pub const MAX: u8 = 1; }
pub use limits as bounds;
"""


def workspace(source, lower=""):
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        shared = '[workspace.dependencies]\nlower = { package = "the-lower", path = "api/lower" }'
        (root / "Cargo.toml").write_text(f'[workspace]\nmembers = ["api"]\n{shared}')
        for path, package, text in [("api", "api", source), ("api/lower", "the-lower", lower)]:
            (root / path / "src").mkdir(parents=True)
            (root / path / "src/lib.rs").write_text(text)
            (root / path / "Cargo.toml").write_text(f'package.name = "{package}"\ndependencies.lower.workspace = true')
        return Workspace(root)


def breaks(source, lower="", releases=(RELEASED,)):
    lists = ["\n".join(listing(workspace(released))) for released in releases]
    return "\n".join(rust_breaks(workspace(source, lower), *lists))


class Tests(unittest.TestCase):
    def test_breaks_are_reported(self):
        for old, new, report in [
            ("pub struct", "pub(crate) struct", "api::Hit is gone"),
            ("pub struct", "#[non_exhaustive] pub struct", "has lost `exhaustive`"),
            ("pub score: u8", "pub score: u16", "has lost `field score: u8`"),
            ("pub score: u8", "pub score: u8, pub rank: u8", "has gained `field rank: u8`"),
            ("pub score: u8", "pub score: u8, rank: u8", "has lost `exhaustive`"),
            ("Person, Vehicle", "Person, Vehicle, Vessel", "has gained `variant Vessel`"),
            ("#[derive(Clone)]", "", "has lost `impl Clone`"),
            ("new(kind: Kind)", "new(kind: &Kind)", "has lost `fn new(Kind) -> Hit`"),
            ("-> u64;", "-> u64; fn zone(&self);", "has gained `required fn zone(&self)`"),
            ("MAX: u8", "MAX: u16", "MAX was `const : u8`"),
            ("pub use limits as bounds;", "pub mod bounds {}", "api::bounds::MAX is gone"),
            ("pub trait", "pub struct Extra { pub a: u8 } pub trait", "api::Extra is new"),
        ]:
            with self.subTest(new):
                self.assertIn(report, breaks(RELEASED.replace(old, new)))

    def test_additions_are_accepted(self):
        added = "#[non_exhaustive] pub struct A { pub a: u8 } #[doc(hidden)] pub enum B {} pub fn c() {}"
        self.assertEqual(breaks(RELEASED.replace("-> u64;", "-> u64; fn zone(&self) {}") + added), "")

    def test_an_item_may_move_to_another_crate_under_another_name(self):
        lower = RELEASED.replace("Hit", "Match").replace("new(kind: Kind)", "new(of: crate::Kind)")
        source = "pub use lower::{limits, Clock, Kind}; pub type Hit = lower::Match;"
        self.assertEqual(breaks(source + "pub mod bounds { pub use crate::limits::*; }", lower), "")

    def test_an_item_that_was_added_as_hidden_is_not_released(self):
        hidden = "#[doc(hidden)] pub enum Inner {} impl Hit { #[doc(hidden)] pub fn rank() {} }"
        self.assertEqual(breaks(RELEASED, releases=[RELEASED + hidden]), "")

    def test_an_item_keeps_the_shape_of_the_latest_release_that_lists_it(self):
        latest = RELEASED.replace("Vehicle)", "Vehicle, Vessel)").replace("pub trait", "#[doc(hidden)] pub trait")
        self.assertEqual(breaks(latest, releases=[latest, RELEASED]), "")
        for old, new, report in [
            ("Vessel", "Vessel, Aircraft", "api::Kind has gained `variant Aircraft`"),
            ("pub trait", "trait", "api::Clock is gone"),
            ("-> u64;", "-> u64; fn zone(&self);", "api::Clock has gained `required fn zone(&self)`"),
        ]:
            with self.subTest(new):
                self.assertEqual(breaks(latest.replace(old, new), releases=[latest, RELEASED]), report)

    def test_a_released_message_may_not_grow(self):
        released = "v1.Hit 1 id OPTIONAL STRING\nv1.Api/Get .v1.Empty .v1.Hit\n"
        for added, count in [("v1.Hit 2 rank", 1), ("v1.Empty 1 id", 1), ("v1.Other 1 id", 0)]:
            self.assertEqual(len(list(protocol_breaks(released + added, released, may_grow=False))), count)
        self.assertEqual(len(list(protocol_breaks("", released, may_grow=True))), 2)


if __name__ == "__main__":
    unittest.main()
