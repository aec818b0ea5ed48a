// How the portal is started, and what it refuses before any screen.

import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, startPlayground, test } from "./harness.js";
import { serve } from "./playground.js";

const csrfOf = async (response) => /name="csrf" value="(\w+)"/.exec(await response.text())[1];
const statusWithKey = async (url, key) => (await fetch(`${url}/catalog`, { headers: { authorization: `ApiKey ${key}` } })).status;

/** The flags of a portal that knows nothing of playgrounds. */
function production(cluster, holder = "portal-playground") {
  return [
    `--endpoints=${cluster.ready.nodes.map((it) => it.grpc)}`,
    `--tls-ca=${cluster.dir}/pki/ca.pem`,
    `--tls-certificate=${cluster.dir}/pki/${holder}.pem`,
    `--tls-key=${cluster.dir}/pki/${holder}.key`,
    `--cookie-key-file=${cluster.dir}/cookie.key`,
    "--listen=127.0.0.1:0",
  ];
}

test.use({ ignoreHTTPSErrors: true });

test("signing in needs consent, the form's token and this site", async ({ request }) => {
  const form = { csrf: await csrfOf(await request.get("/sign-in")), consent: "yes", sample: "policy-officer" };
  const post = async (changes, headers) => (await request.post("/sign-in", { form: { ...form, ...changes }, headers, maxRedirects: 0 })).status();
  expect(await post({ consent: "" })).toBe(422);
  expect(await post({ csrf: "" })).toBe(403);
  expect(await post({}, { "sec-fetch-site": "cross-site" })).toBe(403);
  expect(await post({}, { host: "portal.example" })).toBe(421);
  expect(await post({})).toBe(303);
  expect((await request.post("/sign-out", { form })).status(), "the token changes with the session").toBe(403);
  expect(await (await request.get("/")).text()).toContain("Welcome");
});

test("a production portal serves HTTPS with strict headers, and has no sample users", async ({ page, context, cluster, provider, check }) => {
  await cluster.cli("pki", "issue", join(cluster.dir, "pki"), "portal", "main");
  // Any server certificate for 127.0.0.1 will do.
  const https = [`--https-certificate=${cluster.dir}/pki/node-1.pem`, `--https-key=${cluster.dir}/pki/node-1.key`];
  const portal = await serve("portal", ...production(cluster, "portal-main"), ...https, "--oidc-providers", provider.file);
  // A client that never starts its handshake holds up nobody.
  const silent = connect(new URL(portal.url).port, "127.0.0.1");
  const response = await page.goto(portal.url);
  silent.destroy();
  const headers = await response.allHeaders();
  expect(headers).toMatchObject({ "cache-control": "no-store", "x-content-type-options": "nosniff", "strict-transport-security": "max-age=31536000" });
  expect(headers["content-security-policy"]).toMatch(/^default-src 'none'(?!.*unsafe).*frame-ancestors 'none'/);
  expect(await context.cookies()).toMatchObject([{ name: "__Host-portcullis", secure: true, httpOnly: true, sameSite: "Strict", expires: -1 }]);
  await expect(page.locator("[name=sample]")).toHaveCount(0);
  await check("sign-in-production");
  const form = { csrf: await csrfOf(response), consent: "yes", sample: "officer" };
  expect(await (await page.request.post(`${portal.url}/sign-in`, { form })).text()).toContain("not offered here");
  expect(await portal.stop()).toBe(0);
});

test("the portal's own certificate starts no session and reads no record", async ({ cluster }) => {
  const { id } = await cluster.cli("lookout", "create", "--name", "Evander Quillfeather", "--action", "refer", "--reason", "test");
  const file = join(cluster.dir, "context-of-portal.json");
  const context = JSON.parse(readFileSync(join(cluster.dir, "context-officer.json"), "utf8"));
  Object.assign(context.tls, { certificate: "pki/portal-playground.pem", key: "pki/portal-playground.key" });
  // With `acknowledges`, the command line tries to start a session.
  for (const acknowledges of [undefined, context.acknowledges]) {
    writeFileSync(file, JSON.stringify({ ...context, acknowledges }));
    await expect(cluster.cli("--context", file, "lookout", "get", id)).rejects.toMatchObject({ stdout: "", stderr: expect.stringMatching(/session|password/) });
  }
});

test("a portal does not start with unsafe or broken settings", async ({ cluster, provider }) => {
  const file = join(cluster.dir, "repeated.json");
  const [entry] = JSON.parse(readFileSync(provider.file, "utf8")).providers;
  writeFileSync(file, JSON.stringify({ providers: [entry, entry] }));
  const keyless = join(cluster.dir, "keyless.json");
  writeFileSync(keyless, JSON.stringify({ providers: [{ ...entry, client_secret_file: undefined, private_key_file: "cookie.key" }] }));
  for (const [reason, ...flags] of [
    ["does not name a portal", ...production(cluster, "user-officer")],
    ["--idle-lock", ...production(cluster), "--idle-lock=900"],
    ["must be https://", ...production(cluster), "--behind-proxy", "--public-url=http://localhost"],
    ["providers[1]: repeats", ...production(cluster), "--oidc-providers", file],
    ["providers[0].private_key_file", ...production(cluster), "--oidc-providers", keyless],
    ["cannot be used with", "--playground", cluster.dir, "--behind-proxy", "--public-url=https://localhost"],
  ]) {
    await expect(serve("portal", ...flags)).rejects.toThrow(reason);
  }
});

test("a playground keeps its portal's address and key, and replaces a revoked key @full", async () => {
  const cluster = await startPlayground(["--nodes", "1"]);
  try {
    const { portal, yente } = cluster.ready;
    await cluster.restart();
    expect(cluster.ready).toMatchObject({ portal, yente });
    const { rows } = await cluster.cli("api-key", "list");
    expect(rows).toMatchObject([{ agency: "PARTNER", state: "active" }]);
    await cluster.cli("api-key", "revoke", rows[0].sha256);
    await cluster.restart();
    const issued = await cluster.cli("api-key", "issue", "PARTNER", "screening");
    const keys = [yente, cluster.ready.yente, issued].map((it) => statusWithKey(portal, it.api_key));
    expect(await Promise.all(keys)).toEqual([401, 200, 200]);
  } finally {
    await cluster.stop();
  }
});

test("a playground runs without a portal @full", async () => {
  for (const flag of ["--no-portal", "--plain-text"]) {
    const cluster = await startPlayground(["--nodes", "1", flag]);
    const { ready } = cluster;
    await cluster.stop();
    expect(Object.keys(ready)).toEqual(["context", "nodes"]);
  }
});
