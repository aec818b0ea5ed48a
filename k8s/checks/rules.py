"""Rules, their unit tests and their runbooks, without a cluster."""

import os
import re
import sys

import yaml

from .common import K8S, ROOT, need, none, run, scratch

RULES = K8S / "monitoring/rules.yaml"


def all_rules():
    return [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]


def all_alerts():
    return [rule for rule in all_rules() if "alert" in rule]


def generated():
    run(sys.executable, K8S / "generate", "--check")
    listed = (K8S / "monitoring/kustomization.yaml").read_text()
    none(f"{path.name} is not in monitoring/kustomization.yaml" for path in K8S.glob("monitoring/dashboards/*")
         if f"=dashboards/{path.name}" not in listed)
    return "the operator's resource and the dashboards are those of their sources"


def unit_test(name, series, fires):
    def whole(short):
        metric, _, own = short.rstrip("}").partition("{")
        labels = ["" if "job=" in own else 'job="portcullis"', "" if "instance=" in own else 'instance="a"', own]
        return metric + "{" + ",".join(filter(None, labels)) + "}"

    def firing(alert):
        return {"labels": '{alertname="Portcullis%s",severity="%s"}' % tuple(alert.split()), "value": 1}

    asked = 'group by (alertname, severity) (ALERTS{alertstate="firing"})'
    return {
        "name": name,
        "interval": "1m",
        "input_series": [{"series": whole(short), "values": values} for short, values in series.items()],
        "promql_expr_test": [
            {"expr": asked, "eval_time": f"{minute}m", "exp_samples": [firing(alert) for alert in expected]}
            for minute, expected in fires.items()
        ],
    }


def alerts():
    need("promtool")
    run("promtool", "check", "config", "--lint-fatal", K8S / "monitoring/prometheus.yml")
    # All as text: to YAML, 0x90 is a number.
    described = yaml.load((K8S / "monitoring/cases.yaml").read_text(), yaml.BaseLoader)
    cases = described["cases"]
    fired = {f"Portcullis{alert}" for case in cases.values() for at in case["fires"].values() for alert in at}
    wanted = [f"{rule['alert']} {rule['labels']['severity']}" for rule in all_alerts()]
    none(f"no case fires {alert}" for alert in wanted if alert not in fired)
    # Each evaluation runs every rule, so a case that lasts for days is evaluated less often.
    by_interval = {"1m": [], "30m": []}
    for name, case in cases.items():
        interval = "30m" if max(map(int, case["fires"])) > 24 * 60 else "1m"
        by_interval[interval].append(unit_test(name, described["well"] | case.get("series", {}), case["fires"]))
    with scratch() as work:
        for interval, tests in by_interval.items():
            file = {"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": tests}
            (work / f"{interval}.yaml").write_text(yaml.safe_dump(file))
        # Collecting garbage less often saves much of promtool's time.
        run("promtool", "test", "rules", *work.glob("*.yaml"), env=os.environ | {"GOGC": "400"})
    return f"promtool takes the rules; {len(cases)} cases fire each of {len(wanted)} alerts, and no others"


def anchors(page):
    titles = re.findall(r"^#+ (.*)", re.sub(r"(?s)```.*?```", "", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def runbooks():
    book = ROOT / "docs/operate/runbooks.md"
    written = set(re.findall(r"^### (\w+)\n\n[^#\n]", book.read_text(), re.M))
    names = {rule["alert"] for rule in all_alerts()}
    faults = [f"{name} has no runbook" for name in names - written] + [f"{name} is no alert" for name in written - names]
    for rule in all_alerts():
        if rule["annotations"].get("runbook") != f"docs/operate/runbooks.md#{rule['alert'].lower()}":
            faults.append(f"{rule['alert']} does not name its runbook")
    for page in (book, ROOT / "docs/operate/install.md", ROOT / "docs/operate/kubernetes.md", K8S / "README.md"):
        for path, anchor in re.findall(r"\]\(([^)#:]*)#?([^):]*)\)", page.read_text()):
            target = page.parent / path if path else page
            if not target.exists() or anchor and anchor not in anchors(target):
                faults.append(f"{page.name} links to {path}#{anchor}, which is not there")
    none(faults)
    return f"each of {len(names)} names of alerts has one, and all links lead somewhere"
