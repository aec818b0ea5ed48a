"""Dashboards and rules against a playground that a real Prometheus scrapes."""

import json
import os
import re
import signal
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import yaml

from .common import BIN, K8S, ROOT, Failed, eventually, free_address, need, need_programs, none, run, scratch, started
from .rules import RULES, all_rules

# Series that appear with their first event, which a cluster that is well does not have. These come when nodes are killed,
OF_AN_OUTAGE = ("ALERTS", 'outcome="failed"', 'outcome=~"unavailable')
# and of these it is shown only that the reference has name and labels.
UNPROVOKED = (
    "portcullis_admission_refused_total",
    "portcullis_audit_archived_bytes",
    "portcullis_audit_publish_failures_total",
    "portcullis_budgets_spent_total",
    'portcullis_calls_total{call=~"decide|dispose"',
    "portcullis_node_condition",
    "portcullis_partial_answers_total",
    "portcullis_partner_failures_total",
    "portcullis_parts_running",
    "portcullis_repair_actions_total",
    "portcullis_reseal_failed_total",
    "portcullis_scan_checks_total",
    "portcullis_self_test_failures_total",
    "portcullis_store_repairs_total",
    'outcome!="ok"',
    'portcullis_sign_ins_total{outcome="failed"}',
    'state="ask-again"',
)
SELECTOR = re.compile(r"\b(?:(?:job:)?portcullis_[\w:]+|ALERTS|up)\b(?:\{.*?\})?", re.S)
REFERENCE = ROOT / "docs/reference/metrics.md"
GUIDES = [ROOT / "docs" / page for page in ("operate/running-nodes.md", "reference/errors.md", "security/audit-log.md")]


def get(url):
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30).read().decode()


def ask(prometheus, query):
    try:
        answer = get(f"http://{prometheus}/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    except urllib.error.HTTPError as error:
        raise Failed(f"{query}: {error.read().decode()}") from None
    return [series["metric"] for series in json.loads(answer)["data"]["result"]]


def panel_queries():
    for path in sorted(K8S.glob("monitoring/dashboards/*.json")):
        for target in (target for panel in json.loads(path.read_text())["panels"] for target in panel["targets"]):
            yield target["expr"].replace("$job", "portcullis").replace("$node", ".*").replace("$__rate_interval", "1m")


def all_answer(prometheus, excused, only=("",)):
    """Every panel has a line with the labels that it is grouped by, and every selector of a panel or rule has a series."""
    due = lambda query: any(part in query for part in only) and not any(part in query for part in excused)
    panels, faults = list(panel_queries()), []
    for query in filter(due, panels):
        grouped = re.match(r"(?:histogram_quantile\S* )?\w+ by \((.*?)\)", query)
        labels = set(grouped[1].split(", ")) - {"le"} if grouped else set()
        if not any(labels <= set(series) for series in ask(prometheus, query)):
            faults.append(f"no answer to {query}")
    selectors = {it for query in panels + [rule["expr"] for rule in all_rules()] for it in SELECTOR.findall(query)}
    none(faults + [f"no series {it}" for it in filter(due, selectors) if not ask(prometheus, it)])
    return len(list(filter(due, panels)))


def reference_faults(texts):
    rows = re.findall(r"^\| `(\w+)` \| \w+ \|([^|]*)\|", REFERENCE.read_text(), re.M)
    table = {name: re.findall(r"\w+", labels) for name, labels in rows}
    yield from (f"the node has no {name}" for name in re.findall(r"portcullis_\w+", " ".join(UNPROVOKED)) if name not in table)
    # A misspelt value, or one among several, finds nothing and is not missed.
    known = set(re.findall(r'[`"]([\w.-]+)[`"]', "".join(page.read_text() for page in (REFERENCE, *GUIDES)) + "".join(texts)))
    for query in [*panel_queries(), *(rule["expr"] for rule in all_rules())]:
        for selector in SELECTOR.findall(query):
            name = re.sub(r"_(bucket|count)$", "", selector.partition("{")[0])
            # The reference is that of nodes.
            if re.match(r"portcullis_(?!portal_|gateway_)", name):
                for label, values in re.findall(r'(\w+)=~?"(.*?)"', selector):
                    if label not in ("job", "instance", "le"):
                        if label not in table.get(name, ()) or not set(values.split("|")) <= known:
                            yield f"neither served nor documented: {label}={values} of {name}"


def playground():
    need("prometheus")
    need_programs()
    with scratch() as work:
        command = [BIN / "portcullis", "playground", "--no-portal", "--gateway", "--backups", "--data-dir", work / "data", "--ready-file", work / "ready.json"]
        with started(work / "playground.log", *command):
            ready = eventually(lambda: json.loads((work / "ready.json").read_text()))
            nodes = ready["nodes"]
            gateway = {"job_name": "gateway-portcullis", "static_configs": [{"targets": [ready["gateway"]["http"]]}]}
            scraped = {"job_name": "portcullis", "static_configs": [{"targets": [node["http"] for node in nodes]}]}
            portal = {"job_name": "portal-portcullis", "static_configs": [{"targets": [free_address()]}]}
            often = {"scrape_interval": "2s", "evaluation_interval": "2s"}
            (work / "prometheus.yml").write_text(yaml.safe_dump({"global": often, "rule_files": [str(RULES)], "scrape_configs": [scraped, gateway, portal]}))
            address = free_address()
            flags = [f"--config.file={work}/prometheus.yml", f"--storage.tsdb.path={work}/series", f"--web.listen-address={address}"]
            pages, metrics = free_address(), portal["static_configs"][0]["targets"][0]
            serve = [BIN / "portcullis", "service", "portal", "--playground", work / "data", "--listen", pages, "--http", metrics]
            with started(work / "portal.log", *serve), started(work / "prometheus.log", "prometheus", *flags):
                eventually(lambda: get(f"http://{pages}/healthz"))
                return well_ill_and_well(work, nodes, address)


def well_ill_and_well(work, nodes, prometheus):
    portcullis = [BIN / "portcullis", "--context", work / "data/context.json"]

    def firing():
        return {series["alertname"] for series in ask(prometheus, 'ALERTS{alertstate="firing"}')}

    run(*portcullis, "generate", "border", "--people", "500", "--out", work / "border")
    run(*portcullis, "replay", work / "border", "--concurrency", "4")
    run(*portcullis, "screen", "--name", "Test Question")
    traveller = ["--lane", "1", "--name", "Test Question"]
    encounter = json.loads(run(*portcullis, "--output", "json", "primary", "inspect", *traveller))["encounter"]
    run(*portcullis, "primary", "dispose", encounter, *traveller, "--disposition", "referred")
    # He may not, so a denial is counted.
    subprocess.run([*portcullis, "--as", "auditor", "screen", "--name", "Test Question"], capture_output=True)
    answered = eventually(lambda: all_answer(prometheus, OF_AN_OUTAGE + UNPROVOKED))
    none(f"{alert} fires on a cluster that is well" for alert in firing())
    texts = [get(f"http://{node['http']}/metrics") for node in nodes]

    # The rules are those that are shipped, so this takes as long as they wait.
    for node in nodes[1:]:
        os.kill(node["pid"], signal.SIGKILL)
    outage = {"PortcullisNodeDown", "PortcullisNoLeader", "PortcullisNodeNotReady"}
    expected = outage | {"PortcullisQuestionsFail"}

    def asked_in_vain():
        subprocess.run([*portcullis, "screen", "--name", "Test Question"], capture_output=True)
        none(f"{alert} does not fire" for alert in expected - firing())

    eventually(asked_in_vain, 420)
    answered += all_answer(prometheus, UNPROVOKED, only=OF_AN_OUTAGE)
    texts.append(get(f"http://{nodes[0]['http']}/metrics"))
    for node in nodes[1:]:
        run(*portcullis, "playground", "restart-node", str(node["id"]))
    eventually(lambda: none(f"{alert} goes on" for alert in outage & firing()))
    none(reference_faults(texts))
    return (
        f"{answered} of {len(list(panel_queries()))} queries of panels answer and the rules find their series; with two nodes killed "
        f"{', '.join(sorted(expected))} fired\n"
        f"  known by name and labels alone, since they need other faults: {', '.join(UNPROVOKED)}"
    )
