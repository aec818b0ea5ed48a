"""The tables of the results."""

import math
from collections.abc import Sequence

from network import BETWEEN_REGIONS, REGIONS
from officers import KINDS, Sample, Spread


def percentile(values: Sequence[float], percent: int) -> float:
    """By nearest rank, so the p99 of fewer than 100 values is their maximum."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def pair(values: Sequence[float], decimals: int) -> str:
    return " / ".join(f"{percentile(values, percent):.{decimals}f}" for percent in (50, 99))


def share(flags: Sequence[bool]) -> str:
    return f"{sum(flags) / len(flags):.1%}"


def table(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(header, *rows)]
    lines = [header, ["-" * width for width in widths], *rows]
    return "\n".join(f"| {' | '.join(cell.ljust(width) for cell, width in zip(line, widths))} |" for line in lines)


def wait_table(samples: Sequence[Sample], step: str) -> str:
    header = ["link, ms", step, "count", "ms", "link trips", "quorum trips"]
    header += ["offline", "unchecked", "failed"] if step == "check" else ["pending", "failed"]
    rows = []
    for link_ms in sorted({sample.site.link_ms for sample in samples}):
        for kind in KINDS:
            found = [it for it in samples if (it.site.link_ms, it.step, it.kind) == (link_ms, step, kind)]
            if not found:
                continue
            row = [str(link_ms), kind, str(len(found)), pair([it.ms for it in found], 0)]
            row += [pair([it.ms / link_ms for it in found], 1), pair([it.ms / it.site.quorum_ms for it in found], 1)]
            row += [share([it.offline for it in found])]
            row += [share([it.unchecked for it in found])] if step == "check" else []
            rows.append([*row, share([bool(it.error) for it in found])])
    return table(header, rows)


def spread_table(spreads: Sequence[Spread]) -> str:
    columns = {
        "it is stored": [it.stored_ms for it in spreads],
        "the first check that refers begins": [it.asked_ms for it in spreads],
        "an officer sees a referral": [it.shown_ms for it in spreads],
    }
    rows = [[name, str(len(values)), pair(values, 0)] for name, values in columns.items()]
    return table(["from sending a lookout until", "count", "ms"], rows)


def audit_table(before: Sequence[str], after: Sequence[str]) -> str:
    """From the core nodes' metrics. A node that leads its log waits for its nearest follower, and no other node."""

    def total(metrics: str, part: str) -> float:
        lines = (line for line in metrics.splitlines() if line.startswith(f"portcullis_audit_release_seconds_{part}"))
        return sum(float(line.split()[-1]) for line in lines)

    rows = []
    for region, trips, first, last in zip(REGIONS, BETWEEN_REGIONS, before, after, strict=True):
        count, seconds = (total(last, part) - total(first, part) for part in ("count", "sum"))
        rows.append([region, str(sorted(trips)[1]), f"{count:.0f}", f"{seconds * 1000 / count:.0f}" if count else ""])
    return table(["core node", "nearest follower, ms", "audit events", "mean commit, ms"], rows)


def faults(samples: Sequence[Sample], spreads: Sequence[Spread | None]) -> list[str]:
    """What makes the run fail. Slow, offline and incomplete answers do not."""
    errors = [sample.error for sample in samples if sample.error]
    counts = {
        "listed travellers got GO": sum(sample.false_go for sample in samples),
        "complete answers lacked the traveller's record": sum(sample.record_missed for sample in samples),
        "new lookouts did not refer in time": sum(spread is None for spread in spreads),
        f"calls failed, such as: {errors[:1]}": len(errors),
    }
    return [f"{count} {text}" for text, count in counts.items() if count]
