"""Runs one scenario inside the namespaces. Arguments: SCENARIO IMAGE RELEASED-PROGRAMS RELEASED-IMAGE KEEP."""

import signal
import sys
import traceback
from pathlib import Path

from ..common import ROOT, Failed
from ..desk import step
from ..isolation import make_private
from .machine import Machine
from .report import print_state

sys.path.insert(0, str(ROOT / "clients/python"))


def main(name: str, image: str, released_programs: str, released_image: str, keep: str) -> bool:
    from .scenarios import SCENARIOS, Inputs

    machine, passed = Machine(make_private()), False
    try:
        with step("start Kubernetes"):
            machine.start()
        inputs = Inputs(machine.work, Path(image), Path(released_programs), Path(released_image))
        print(f"ok: {name}: {SCENARIOS[name](inputs)}")
        passed = True
    except Exception as error:
        if machine.config.exists():
            print_state(machine.logs)
        print(f"\nFAILED: {name}: {error if isinstance(error, Failed) else traceback.format_exc()}")
    if keep:
        print(f"It keeps running until you interrupt this command. For a shell inside, run {machine.work}/enter")
        signal.pause()
    return passed


sys.exit(not main(*sys.argv[1:]))
