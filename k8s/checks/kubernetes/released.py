"""Installs the chart of the last release by that release's guide."""

import shlex
from pathlib import Path

from ..common import ROOT, run
from ..desk import OFAC, Desk, blocks, filled_in, find, step
from .machine import load_image

COMMIT = "fec49ebf"
IMAGE = "registry.example/portcullis:0.1.0"


def unpack(folder: Path, *paths: str) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    archive = folder / "source.tar"
    run("git", "archive", f"--output={archive}", COMMIT, *paths, cwd=ROOT)
    run("tar", "-xf", archive, cwd=folder)
    archive.unlink()


def install(desk: Desk, work: Path, programs: Path, image: Path) -> None:
    """Its Helm page says which commands of its Kustomize page to replace."""
    source = work / "released"
    unpack(source, "k8s", "docs/operate")
    by_hand, kustomize, helm = (source / f"docs/operate/{it}.md" for it in ("install-by-hand", "kubernetes", "helm"))
    first, second = blocks(helm, "Install")[0].splitlines()
    load_image(image, IMAGE)
    desk.type(f"source={shlex.quote(str(source))} own_path=$PATH PATH={shlex.quote(str(programs))}:$PATH")
    with step(f"install the chart of {COMMIT}"):
        desk.type(*blocks(by_hand, "Prepare"))
        small = (source / "k8s/overlays/kind/values.yaml").read_text()
        (image_line,) = blocks(helm, "Install", "yaml")
        (desk.folder / "values.yaml").write_text(small.replace(find("(?m)^image: .*\n", small), image_line))
        desk.type(filled_in(blocks(kustomize, "Start the nodes")[0], {"kubectl apply -k $overlay": first}))
    with step("create the first accounts"):
        desk.type("".join(blocks(by_hand, "Bootstrap")))
        desk.type(f"portcullis --context supervisor.json import {shlex.quote(str(OFAC))}")
    with step("remove the settings of the first start"):
        restart, verify = blocks(kustomize, "Finish")
        desk.type(filled_in(restart, {"kubectl apply -k $overlay": second}) + verify)
    desk.type("PATH=$own_path")
