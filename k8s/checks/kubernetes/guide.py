"""The reader of docs/operate/kubernetes.md, with a `values.yaml` and the chart in one folder."""

import re
import shutil

from ..common import K8S, ROOT
from ..desk import Desk, blocks, filled_in

PAGE = ROOT / "docs/operate/kubernetes.md"


def settings(text: str) -> dict[str, str]:
    """The text of each top-level key of a values file."""
    return {found[1]: found[0] for found in re.finditer(r"(?m)^(\w+):.*\n(?: .*\n)*", text)}


class Guide:
    def __init__(self, desk: Desk) -> None:
        self.desk, self.values = desk, desk.folder / "values.yaml"
        shutil.rmtree(desk.folder / "k8s", ignore_errors=True)
        shutil.copytree(K8S, desk.folder / "k8s", ignore=shutil.ignore_patterns("__pycache__"))
        self.values.touch()

    def example(self, heading: str) -> dict[str, str]:
        """The values that a section shows."""
        return settings("".join(blocks(PAGE, heading, "yaml")))

    def set_values(self, changed: dict[str, str]) -> None:
        self.values.write_text("".join((settings(self.values.read_text()) | changed).values()))

    def follow(self, heading: str, instead: dict[str, str] | None = None) -> str:
        """Types all commands of a section, and returns what they showed."""
        return self.desk.type(filled_in("".join(blocks(PAGE, heading)), instead or {}))
