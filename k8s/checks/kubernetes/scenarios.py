"""Each scenario begins with an empty Kubernetes, and returns what it has shown."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ..common import K8S, ROOT
from ..desk import OFAC, Desk, blocks, expect, find, record_crossing, step
from . import released, renewal, values
from .cluster import Operator, restarted_in_turn
from .day_two import DayTwo
from .guide import PAGE, Guide, settings
from .lanes import PORT, Lanes
from .machine import load_image

COMMANDS_MAX = 3


@dataclass(frozen=True)
class Inputs:
    work: Path
    image: Path
    released_programs: Path
    released_image: Path


def use_first_image(guide: Guide, archive: Path) -> None:
    """Under the name that the guide gives it."""
    line = guide.example("Install")["image"]
    load_image(archive, find(r"(?<=repository: )[^,}]+", line) + ":" + find(r"(?<=tag: )[^,}]+", line))
    guide.set_values({"image": line})


def prepared(desk: Desk, image: Path) -> Guide:
    """With the guide's first values, for one small machine."""
    guide = Guide(desk)
    small = settings((K8S / "overlays/kind/values.yaml").read_text())
    guide.set_values({key: small[key] for key in ("node", "volumes")} | guide.example("Install"))
    use_first_image(guide, image)
    return guide


def empty(inputs: Inputs) -> str:
    guide = prepared(Desk(inputs.work), inputs.image)
    return f"the chart and values.yaml are in {guide.desk.folder}"


def install(inputs: Inputs) -> str:
    desk = Desk(inputs.work)
    guide, ann = prepared(desk, inputs.image), desk.folder / "admins/ann/context.json"
    commands = "".join(blocks(PAGE, "Install")).splitlines()
    expect(len(commands) <= COMMANDS_MAX, f"the installation takes {len(commands)} commands")
    with step("install the chart"):
        links = guide.follow("Install")
    with step("take the administrators' folders"):
        guide.follow("Command line")
        operator = Operator(ann)
        operator.await_members([1, 2, 3])
    with step("import OFAC's list and add an officer"):
        (inputs.work / "ofac").symlink_to(OFAC)
        links += guide.follow("Import")
        listed = len(re.findall(rb"(?m)^\d+,", (OFAC / "sdn.csv").read_bytes()))
        entries = max(source["entries"] for source in operator.ask("source", "list")["sources"])
        expect(entries == listed, f"{entries} of {listed} entries were imported")
    with step("sign in with Chromium and record crossings"):
        for user in ("bob", "lee"):
            record_crossing(user, links)
        recorded = [it["id"] for it in operator.ask("crossing", "list", f"--port={PORT}")["crossings"]]
        expect(len(recorded) == 2, f"the crossings on record are {recorded}")
    lanes = Lanes(ann)
    lanes.crossings += recorded
    return DayTwo(guide, operator, lanes).run(inputs.image, {})


def upgrade(inputs: Inputs) -> str:
    desk = Desk(inputs.work)
    released.install(desk, inputs.work, inputs.released_programs, inputs.released_image)
    guide = Guide(desk)
    day_two = DayTwo(guide, Operator(desk.folder / "operator.json"), Lanes(desk.folder / "control-1.json"))
    day_two.lanes.check()
    with day_two.step("upgrade to this chart and its controller", [1, 2, 3]), restarted_in_turn():
        use_first_image(guide, inputs.image)
        guide.set_values(guide.example("Adopt a release"))
        guide.follow("Adopt a release")
    with day_two.step("raise the feature level", [1, 2, 3]):
        (line,) = set(re.findall(r"`portcullis ([a-z ]*raise \d+)`", (ROOT / "docs/operate/upgrade.md").read_text()))
        day_two.operator.ask(*line.split())
    signers = {"admins/ann/context.json": "operator.json", "admins/bob/context.json": "auditor.json"}
    return day_two.run(inputs.image, signers)


SCENARIOS: dict[str, Callable[[Inputs], str]] = {
    "install": install,
    "upgrade": upgrade,
    "values": lambda inputs: values.check(prepared(Desk(inputs.work), inputs.image)),
    "renewal": lambda inputs: renewal.check(prepared(Desk(inputs.work), inputs.image)),
    "empty": empty,
}
