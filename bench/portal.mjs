#!/usr/bin/env node
// Measures the portal: bytes of the first page, time from a scan to its verdict, and memory with many sessions.
// Needs `scripts/setup --test`. Prints JSON.
//   PORTCULLIS_BIN=target/release bench/portal.mjs [--people 10000] [--scans 200] [--sessions 500]

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { createUser } from "../tests/browser/accounts.js";
import { launch } from "../tests/browser/chromium.js";
import { enter, lookout, passport } from "../tests/browser/lane.js";
import { startPlayground } from "../tests/browser/playground.js";
import { startProvider } from "../tests/browser/provider.js";

/** A further session would end a user's oldest. */
const SESSIONS_PER_USER = 2;
const option = (value) => ({ type: "string", default: String(value) });
const { values } = parseArgs({ options: { people: option(10_000), scans: option(200), sessions: option(500) } });
const [people, scans, sessions] = [values.people, values.scans, values.sessions].map(Number);
assert([people, scans, sessions].every((it) => Number.isInteger(it) && it > 0), "sizes must be positive integers");

/** Bytes on the wire with an empty cache, including styles, scripts and fonts. */
async function pageBytes(page, url) {
  await (await page.context().newCDPSession(page)).send("Network.clearBrowserCache");
  await page.goto(url, { waitUntil: "networkidle" });
  return page.evaluate(() => performance.getEntries().reduce((sum, it) => sum + (it.transferSize ?? 0), 0));
}

/** Runs in the page: from the reader's last key to the end of the frame that shows the verdict. */
function timeNextScan() {
  window.scanned = new Promise((done) => {
    let begun;
    addEventListener("keydown", (event) => (begun = event.timeStamp), { once: true, capture: true });
    new MutationObserver((_, observer) => {
      const verdict = document.querySelector(".verdict h2")?.textContent.trim();
      if (!begun || !["GO", "REFER", "NOT CHECKED"].includes(verdict)) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => done({ verdict, ms: performance.now() - begun })));
    }).observe(document.querySelector("#result"), { childList: true });
  });
}

/** Every tenth traveller is referred. */
async function scanTimes(page) {
  const times = [];
  for (let at = 0; at < scans; at++) {
    const [name, expected] = at % 10 ? ["LINDQVIST<<HANNAH", "GO"] : ["VALDERSTROM<<ANNIKA", "REFER"];
    const [first, second] = passport(name, `LN${1_000_000 + at}`, "740812");
    await page.keyboard.press("Escape");
    await enter(page, first);
    await page.keyboard.insertText(second.trim());
    await page.evaluate(timeNextScan);
    await page.keyboard.press("Enter");
    const { verdict, ms } = await page.evaluate(() => window.scanned);
    assert.equal(verdict, expected);
    times.push(Math.round(ms));
  }
  times.sort((a, b) => a - b);
  return Object.fromEntries([50, 95, 99].map((rank) => [`p${rank}`, times[Math.ceil((scans * rank) / 100) - 1]]));
}

/** Signs in by single sign-on, without rendering; returns the cookie. */
async function session(context, url, account) {
  const { request } = context;
  await context.clearCookies();
  const [, csrf] = /name="csrf" value="(\w+)"/.exec(await (await request.get(url)).text());
  const leaving = await request.post(`${url}/sign-in`, { form: { csrf, consent: "yes", port: "2404", provider: "Agency SSO" } });
  const [, link] = /href="([^"]+)" data-leave/.exec(await leaving.text());
  const login = await request.get(link.replaceAll("&#x2f;", "/").replaceAll("&amp;", "&"));
  const back = new URL((await request.post(login.url(), { form: { account } })).url());
  await request.post(url + back.pathname, { form: { ...Object.fromEntries(back.searchParams), csrf } });
  return (await context.cookies(url)).map((it) => `${it.name}=${it.value}`).join("; ");
}

/** The portal's memory while every session is live at the nodes and holds a connection of its own. */
async function memory(context, cluster, portal) {
  const users = Array.from({ length: sessions }, (_, at) => `user-${Math.floor(at / SESSIONS_PER_USER)}`);
  for (const user of new Set(users)) await createUser(cluster, user, "primary-query");
  const cookies = [];
  for (const user of users) cookies.push(await session(context, portal.url, user));
  for (const cookie of cookies) {
    const [response] = await once(get(portal.url, { headers: { cookie }, agent: new Agent({ keepAlive: true }) }), "response");
    assert.match(await text(response), /Session ends/);
  }
  const status = readFileSync(`/proc/${portal.pid}/status`, "utf8");
  const megabytes = (field) => Math.round((new RegExp(`${field}:\\s*(\\d+)`).exec(status)[1] * 1024) / 1e6);
  return { resident: megabytes("VmRSS"), peak: megabytes("VmHWM") };
}

const [browser, provider] = [await launch(), await startProvider()];
const cluster = await startPlayground(["--oidc-providers", provider.file]);
try {
  await lookout(cluster, { name: "Annika Valderstrom", dob: "1974-08-12" });
  await cluster.cli("generate", "lists", "--people", people, "--seed", 1, "--out", join(cluster.dir, "lists"));
  await cluster.cli("import", "--format", "csv", join(cluster.dir, "lists/list.csv"));
  const portal = await cluster.portal("--oidc-providers", provider.file);
  const context = await browser.newContext();
  const page = await context.newPage();
  const bytes = { sign_in: await pageBytes(page, portal.url) };
  await session(context, portal.url, "officer");
  bytes.lane = await pageBytes(page, `${portal.url}/lane?lane=4`);
  const scan_to_verdict_ms = await scanTimes(page);
  await page.close();
  const memory_mb = await memory(context, cluster, portal);
  console.log(JSON.stringify({ people, scans, sessions, first_page_bytes: bytes, scan_to_verdict_ms, memory_mb }));
} finally {
  await Promise.all([browser.close(), cluster.stop(), provider.stop()]);
}
