"""What an operator does to a running cluster of the nodes 1 to 3. The lanes work throughout, and are checked after each step."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from ..common import eventually
from ..desk import expect, step
from .cluster import SECONDS_MAX, Operator, in_namespace, restarted_in_turn
from .guide import Guide
from .lanes import Lanes
from .machine import load_image


def use_image(guide: Guide, archive: Path, tag: str) -> None:
    load_image(archive, f"registry.example/portcullis:{tag}")
    guide.set_values({"image": f"image: {{repository: registry.example/portcullis, tag: {tag}}}\n"})


@dataclass(frozen=True)
class DayTwo:
    guide: Guide
    operator: Operator
    lanes: Lanes

    @contextlib.contextmanager
    def step(self, name: str, members: list[int]) -> Iterator[None]:
        """These must be the members afterwards."""
        with step(name):
            yield
            self.operator.await_members(members)
            self.lanes.check()
        print(f"    so far {self.lanes.summary()}")

    def upgrade(self, image: Path) -> None:
        with self.step("upgrade to another image", [1, 2, 3]), restarted_in_turn():
            use_image(self.guide, image, "next")
            self.guide.follow("Upgrade")

    def delete_pod(self) -> None:
        with self.step("delete a pod", [1, 2, 3]):
            in_namespace("delete", "pod/node-1-0")

    def delete_volume(self) -> None:
        claim = "persistentvolumeclaim/data-node-2-0"
        with self.step("delete a volume", [1, 2, 3]):
            old = in_namespace("get", claim, "--output=jsonpath={.spec.volumeName}")
            in_namespace("delete", claim, "--wait=false")
            in_namespace("delete", "pod/node-2-0")
            self.operator.await_members([1, 2, 3])
            expect(in_namespace("get", claim, "--output=jsonpath={.spec.volumeName}") != old, "it kept its volume")
            eventually(self.is_settled, SECONDS_MAX)

    def is_settled(self) -> None:
        status = self.guide.follow("Lost volume")
        expect("settled:" in status, status)

    def add_node(self) -> None:
        with self.step("add a node", [1, 2, 3, 4]):
            self.guide.set_values(self.guide.example("Add a node"))
            self.guide.follow("Add a node")

    def restore(self, instead: dict[str, str]) -> None:
        with self.step("restore a backup", [11, 12, 13]), self.lanes.no_crossings():
            self.operator.back_up_first_node()
            with self.lanes.outage():
                self.guide.set_values(self.guide.example("Restore"))
                self.guide.follow("Restore", instead)

    def run(self, image: Path, signers: dict[str, str]) -> str:
        """`signers` has the contexts to use in place of those that the guide names."""
        self.upgrade(image)
        self.delete_pod()
        self.delete_volume()
        self.add_node()
        self.restore(signers)
        return self.lanes.summary()
