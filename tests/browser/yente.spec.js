// The APIs for programs: yente's and our own REST API, both with API keys.

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, startPlayground, test } from "./harness.js";

const run = promisify(execFile);
const fixture = (name) => fileURLToPath(new URL(`../yente/${name}`, import.meta.url));
const query = (properties, schema = "Person") => ({ queries: { q: { schema, properties } } });
const NAME = "Ysolde Quarrenby";
const NDJSON = { "content-type": "application/x-ndjson" };

/** Calls a portal: a POST if there is a body. `json` is the first line of the answer. */
const caller = ({ url, api_key }) => async (path, body, headers = {}) => {
  const response = await fetch(url + path, {
    method: body === undefined ? "GET" : "POST",
    headers: { "content-type": "application/json", ...(api_key && { authorization: `ApiKey ${api_key}` }), ...headers },
    body: typeof body === "object" ? JSON.stringify(body) : body,
  });
  expect(response.headers.get("set-cookie")).toBeNull();
  const lines = (await response.text()).trim().split("\n").map((line) => JSON.parse(line));
  return { status: response.status, json: lines[0], lines };
};

const load = (cluster, source, file) => cluster.cli("import", "--format", "csv", "--source", source, file);

test.beforeAll(({ cluster }) => load(cluster, "yente-test", fixture("list.csv")));

test("yente-client works, and is audited as its system", async ({ cluster }) => {
  const [HIDDEN_NAME, STOLEN_NUMBER] = ["Wendeline Haxthorpe", "YS5520981"];
  const hidden = await cluster.cli("lookout", "create", "--name", HIDDEN_NAME, "--level", 3, "--action", "refer", "--reason", "test");
  await cluster.cli("document", "add", "--number", STOLEN_NUMBER, "--country", "DEU", "--status", "stolen");
  const { url, api_key } = cluster.ready.yente;
  const { user, agency } = (await caller({ url, api_key })("/v1/sessions/who-am-i", {})).json;
  const PORTAL_SOURCE_KEY = (await cluster.cli("api-key", "issue", agency, user, "--source-ids")).api_key;
  await cluster.cli("import", "--source", "yente-ftm", fixture("entities.ftm.json"));
  const env = { ...process.env, PORTAL_URL: url, PORTAL_KEY: api_key, PORTAL_SOURCE_KEY, HIDDEN_ID: hidden.id, HIDDEN_NAME, STOLEN_NUMBER };
  await run(process.env.PORTCULLIS_PYTHON ?? "python3", [fixture("client_test.py")], { env });

  const events = [await cluster.cli("audit", "search", "--kind", "query", "--name", "Isolde Quarrenby")].flat();
  expect(events).toContainEqual(expect.objectContaining({ user, agency, purpose: "vetting" }));
});

test("a key works in three forms until it is revoked", async ({ cluster }) => {
  const { url } = cluster.ready.yente;
  const { user, agency } = (await caller(cluster.ready.yente)("/v1/sessions/who-am-i", {})).json;
  const { api_key, sha256 } = await cluster.cli("api-key", "issue", agency, user);
  const [call, anonymous] = [caller({ url, api_key }), caller({ url })];
  for (const [path, body] of [["/algorithms"], ["/v1/catalog/list", {}]]) {
    await expect.poll(async () => (await call(path, body)).status).toBe(200);
    expect((await anonymous(path, body, { authorization: `Bearer ${api_key}` })).status).toBe(200);
    expect((await anonymous(`${path}?api_key=${api_key}`, body)).status).toBe(200);
  }
  await cluster.cli("api-key", "revoke", sha256);
  await expect.poll(async () => (await call("/catalog")).status).toBe(401);
  for (const route of [["/match/default", ""], ["/search/x"], ["/entities/x"], ["/catalog"], ["/algorithms"], ["/v1/screening/screen", ""]]) {
    for (const send of [call, anonymous]) {
      expect(await send(...route)).toMatchObject({ status: 401, json: { code: "api-key-refused" } });
    }
  }
});

test("a wrong path or method gets a JSON error that names the calls", async ({ cluster }) => {
  const call = caller(cluster.ready.yente);
  const json = { code: "unknown-call", detail: expect.stringContaining("POST /match/default") };
  for (const route of [["/match", {}], ["/match/", {}], ["/match/default/", {}], ["/search/"], ["/entities"], ["/v1/", {}]]) {
    expect(await call(...route)).toMatchObject({ status: 404, json });
  }
  for (const route of [["/match/default"], ["/search/default", {}]]) {
    expect(await call(...route)).toMatchObject({ status: 405, json });
  }
});

test("a key's purpose cannot give a system the lane's view", async ({ cluster }) => {
  const { api_key } = await cluster.cli("api-key", "issue", "PARTNER", "screening", "--purpose", "primary");
  const call = caller({ ...cluster.ready.yente, api_key });
  await expect.poll(async () => (await call("/match/default", query({ name: NAME }))).status).toBe(403);
  expect((await call("/v1/screening/screen", { name: NAME })).status).toBe(403);
});

test("an incomplete check fails the whole request", async ({ cluster }) => {
  const call = caller(cluster.ready.yente);
  const good = query({ registrationNumber: "YQZ7741", color: "red" }, "Vehicle");
  expect((await call("/match/default?fuzzy=true", good)).json.responses.q)
    .toMatchObject({ results: [{ schema: "Vehicle", match: true }], query: { ignored: ["color"] } });
  for (const bad of [{ birthDate: "1971-13" }, { passportNumber: "12??567" }]) {
    const queries = { good: good.queries.q, ...query({ name: NAME, ...bad }).queries };
    expect((await call("/match/default", { queries })).status).toBe(400);
  }
  const former = (await call("/match/default", query({ name: NAME, citizenship: "suhh" }))).json;
  expect(former.responses.q.query.ignored).toEqual(["country suhh"]);
  expect((await call("/match/default", good, { "portcullis-purpose": "primary" })).status).toBe(400);
  expect((await call("/match/default?threshold=NaN", good)).status).toBe(400);
  expect((await call("/match/default", " ".repeat(4_000_001))).status).toBe(413);

  const [file, name] = [join(cluster.dir, "crowd.csv"), "Umberline Voskuijlen"];
  const crowd = Array.from({ length: 101 }, (_, row) => `${row},${name},refer\n`).join("");
  writeFileSync(file, `ref,name,action\n${crowd}mild,Umberline Tarrasque,information-only\n`);
  await load(cluster, "yente-crowd", file);
  await expect.poll(() => call("/match/yente-test", query({ name }))).toMatchObject({ status: 422 });
  expect((await call("/match/default?cutoff=0.5", query({ name }))).json.responses.q.total).toEqual({ value: 100, relation: "gte" });
  // Nodes keep the most severe lookouts, which here are the least similar.
  const { results, total } = (await call("/search/default?q=Umberline+Tarrasque")).json;
  expect([results[0].caption, total.relation]).toEqual(["Umberline Tarrasque", "gte"]);
});

test("the REST API takes the same key, and no other identity", async ({ cluster }) => {
  const { url, api_key } = cluster.ready.yente;
  const call = caller({ url, api_key });
  const curl = await run("curl", ["-H", `Authorization: ApiKey ${api_key}`, "--json", `{"name": "${NAME}"}`, `${url}/v1/screening/screen`]);
  expect(JSON.parse(curl.stdout).hits[0].name).toBe(NAME);

  const rows = [NAME, "Abra Quoll"].map((name, row) => JSON.stringify({ row, question: { name } }));
  const { lines } = await call("/v1/screening/batch", [...rows, "{"].join("\n"), NDJSON);
  expect(lines.map((line) => line.answer?.hits.length ?? line.problem.code)).toEqual([2, 0, "invalid"]);

  const claims = { "portcullis-user": "auditor", "portcullis-agency": "CBP", "portcullis-session": "x" };
  expect((await call("/v1/sessions/who-am-i", {}, claims)).json.category).toBe("system");
  expect((await call("/v1/audit/read", {}, claims)).status).toBe(403);
  expect((await call("/v1/sessions/log-on", {}, claims)).status).toBe(404);
  expect((await call("/v1/screening/screen?limit=1", { name: NAME })).status).toBe(400);
  const { components } = (await caller({ url })("/v1/openapi.json")).json;
  expect(Object.keys(components.securitySchemes).sort()).toEqual(["bearer", "key", "parameter"]);
  expect(components.parameters).not.toHaveProperty("portcullis-user");
});

test("the APIs outlive any one node, and never answer clear without a quorum", { tag: "@full" }, async () => {
  test.setTimeout(240_000);
  const cluster = await startPlayground(["--nodes", "3"]);
  const call = caller(cluster.ready.yente);
  const eventually = (status, ...request) => expect.poll(() => call(...request), { timeout: 60_000 }).toMatchObject({ status });
  const kill = (id) => process.kill(cluster.ready.nodes.find((node) => node.id === id).pid, "SIGKILL");
  try {
    for (const id of [1, 2, 3]) {
      kill(id);
      await eventually(200, "/v1/screening/batch", JSON.stringify({ question: { name: NAME } }), NDJSON);
      await eventually(200, "/v1/screening/screen", { name: NAME });
      await eventually(200, "/match/default", query({ name: NAME }));
      if (id < 3) await cluster.cli("playground", "restart-node", id);
    }
    kill(2);
    await eventually(503, "/match/default", query({ name: NAME }));
    await eventually(200, "/readyz");
    kill(1);
    await eventually(503, "/readyz");
    await eventually(200, "/healthz");
  } finally {
    await cluster.stop();
  }
});
