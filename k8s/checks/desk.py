"""Somebody who types the commands of a guide into one shell, at a terminal."""

import contextlib
import json
import os
import re
import shlex
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from .common import ROOT, Failed, run

SECONDS_MAX = 1800
QUESTION = re.compile(r"(?i)type `yes`[^\n]*\n|\[y/N\] ")
ENDED = re.compile(r"\n?<ended>\n")
OFAC = ROOT.parent / "shared/data/ofac"


def expect(holds: object, what: str) -> None:
    if not holds:
        raise Failed(what)


def find(pattern: str, text: str) -> str:
    found = re.search(pattern, text)
    if not found:
        raise Failed(f"no {pattern} in:\n{text}")
    return found[0]


def filled_in(text: str, values: dict[str, str]) -> str:
    """With the reader's values in place of the guide's examples, each of which must occur."""
    for example, value in values.items():
        expect(example in text, f"the guide no longer has `{example}` in:\n{text}")
        text = text.replace(example, value)
    return text


def blocks(page: Path, heading: str, language: str = "sh") -> list[str]:
    """The code blocks between this heading and the next."""
    title, found = "", []
    parts = r"(?ms)^#+ (?P<title>[^\n]*)$|^(?P<indent> *)```(?P<language>\w*)\n(?P<code>.*?)^ *```$"
    for part in re.finditer(parts, page.read_text()):
        title = part["title"] or title
        if title == heading and part["language"] == language:
            found.append(re.sub(f"(?m)^{part['indent']}", "", part["code"]))
    expect(found, f'{page.name} has no {language} block under "{heading}"')
    return found


def record_crossing(user: str, shown: str) -> None:
    """Opens the user's invitation from that text in Chromium, and admits a traveller."""
    link = find(rf"https?://\S+#user={user}&\S+", shown)
    result = json.loads(run("node", ROOT / "tests/browser/first-crossing.js", link, timeout=SECONDS_MAX))
    expect(result["user"] == user, f"{user}'s link led to {result}")


@contextlib.contextmanager
def step(name: str) -> Iterator[None]:
    begun = time.monotonic()
    print(f"  {name} ...", flush=True)
    yield
    print(f"  {name}: {time.monotonic() - begun:.0f} s", flush=True)


class Desk:
    """The shell ends at the first command that fails. Questions are answered with yes."""

    def __init__(self, work: Path, **variables: str) -> None:
        self.folder, self.script, self.transcript = work / "desk", work / "typed.sh", work / "transcript.txt"
        self.folder.mkdir(exist_ok=True)
        self.keyboard, terminal = os.openpty()
        # Commands arrive on a pipe, so that the terminal's input has only answers.
        commands, self.commands = os.pipe()
        self.shell = subprocess.Popen(
            ["bash", "-euo", "pipefail", f"/dev/fd/{commands}"],
            cwd=self.folder,
            env=os.environ | {"TERM": "dumb", "NO_COLOR": "1"} | variables,
            stdin=terminal,
            stdout=terminal,
            stderr=terminal,
            pass_fds=[commands],
            start_new_session=True,
        )
        os.close(terminal)
        os.close(commands)
        self.shown = bytearray()
        threading.Thread(target=self.watch, daemon=True).start()

    def watch(self) -> None:
        """Reads all the time, or a command in the background would block on its output."""
        with open(self.transcript, "ab", buffering=0) as transcript, contextlib.suppress(OSError):
            while data := os.read(self.keyboard, 65_536):
                text = data.replace(b"\r", b"")
                transcript.write(text)
                self.shown += text

    def type(self, lines: str) -> str:
        """Returns what the terminal showed."""
        with open(self.transcript, "a") as transcript:
            transcript.write(re.sub(r"(?m)^", "$ ", lines.strip()) + "\n")
        self.script.write_text(lines + "\n")
        start, answered, end = len(self.shown), 0, time.monotonic() + SECONDS_MAX
        os.write(self.commands, f"source {shlex.quote(str(self.script))}; printf '\\n<ended>\\n'\n".encode())
        while True:
            has_failed = self.shell.poll() is not None
            time.sleep(0.1)
            text = self.shown[start:].decode(errors="replace")
            if ended := ENDED.search(text):
                return text[: ended.start()]
            expect(not has_failed, f"a command ended with {self.shell.returncode}:\n{lines}\n{text[-4000:]}")
            expect(time.monotonic() < end, f"not within {SECONDS_MAX} s:\n{lines}\n{text[-4000:]}")
            if len(QUESTION.findall(text)) > answered:
                answered += 1
                os.write(self.keyboard, b"yes\n")

    def output(self, line: str) -> str:
        """The standard output alone."""
        result = self.script.with_suffix(".out")
        self.type(f"{{ {line}; }} >{shlex.quote(str(result))}")
        return result.read_text()
