#!/usr/bin/env node
// Measures the portal: bytes of the first page, time from a scan to its verdict, memory with many sessions, the nodes' CPU
// with a live page for each session, and time from a referral to its row in an open queue.
// Needs `scripts/setup --test`. Prints JSON.
//   PORTCULLIS_BIN=target/release bench/portal.mjs [--people 10000] [--scans 200] [--sessions 500] [--seconds 50]

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { createUser } from "../tests/browser/accounts.js";
import { launch } from "../tests/browser/chromium.js";
import { enter, lookout, passport } from "../tests/browser/lane.js";
import { startPlayground } from "../tests/browser/playground.js";
import { startProvider } from "../tests/browser/provider.js";

/** A further session would end a user's oldest. */
const SESSIONS_PER_USER = 2;
/** What the secondary queue follows, with its menu. */
const TOPICS = "secondary,sign-offs,escalations,alerts,late-hits,notices";
const REFERRALS = 10;
/** Clock ticks in a second of /proc. */
const TICKS = 100;
const option = (value) => ({ type: "string", default: String(value) });
const { values } = parseArgs({ options: { people: option(10_000), scans: option(200), sessions: option(500), seconds: option(50) } });
const [people, scans, sessions, seconds] = [values.people, values.scans, values.sessions, values.seconds].map(Number);
assert([people, scans, sessions, seconds].every((it) => Number.isInteger(it) && it > 0), "sizes must be positive integers");

/** Bytes on the wire with an empty cache, including styles, scripts and fonts. */
async function pageBytes(page, url) {
  await (await page.context().newCDPSession(page)).send("Network.clearBrowserCache");
  // The stream of events never lets the network go idle.
  await page.goto(url);
  await page.evaluate(() => document.fonts.ready.then(() => {}));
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

/** The cookies of many sessions of secondary officers. */
async function signInAll(context, cluster, portal) {
  const users = Array.from({ length: sessions }, (_, at) => `user-${Math.floor(at / SESSIONS_PER_USER)}`);
  for (const user of new Set(users)) {
    await createUser(cluster, user, "secondary-inspect");
    await cluster.cli("user", "grant", user, "--function", "record-list");
  }
  const cookies = [];
  for (const user of users) cookies.push(await session(context, portal.url, user));
  return cookies;
}

/** The portal's memory while every session is live at the nodes and holds a connection of its own. */
async function memory(portal, cookies) {
  for (const cookie of cookies) {
    const [response] = await once(get(portal.url, { headers: { cookie }, agent: new Agent({ keepAlive: true }) }), "response");
    assert.match(await text(response), /Session ends/);
  }
  const status = readFileSync(`/proc/${portal.pid}/status`, "utf8");
  const megabytes = (field) => Math.round((new RegExp(`${field}:\\s*(\\d+)`).exec(status)[1] * 1024) / 1e6);
  return { resident: megabytes("VmRSS"), peak: megabytes("VmHWM") };
}

/** The CPU of each node over some time, in per cent of one core. */
async function nodeCpu(cluster) {
  const ticks = () => cluster.ready.nodes.map(({ pid }) => {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
    return Number(fields[11]) + Number(fields[12]);
  });
  const before = ticks();
  await sleep(seconds * 1000);
  return ticks().map((after, at) => Math.round((1000 * (after - before[at])) / TICKS / seconds) / 10);
}

/** Opens the stream of a page, and returns when it is live. */
async function follow(portal, cookie) {
  const [response] = await once(get(`${portal.url}/live/events?topics=${TOPICS}`, { headers: { cookie }, agent: false }), "response");
  assert.equal(response.statusCode, 200);
  await new Promise((done) => response.on("data", (events) => String(events).includes('"live"') && done()));
  return response;
}

/** From the end of the command that records a referral to its row in the queue. */
async function referralTimes(page, cluster) {
  const times = [];
  for (let at = 0; at < REFERRALS; at++) {
    const traveller = ["--lane", 4, "--name", `Referred Number${String.fromCharCode(97 + at)}`];
    const { encounter } = await cluster.cli("primary", "inspect", ...traveller);
    const shown = page.waitForFunction((name) => document.querySelector("#queue").textContent.includes(name) && Date.now(), traveller[3]);
    await cluster.cli("primary", "dispose", encounter, ...traveller, "--disposition", "referred");
    const recorded = Date.now();
    times.push((await (await shown).jsonValue()) - recorded);
    await sleep(1000);
  }
  times.sort((a, b) => a - b);
  return { p50: times[REFERRALS / 2 - 1], max: times.at(-1) };
}

/** Both figures are taken while every session follows the queue. */
async function live(context, cluster, portal, cookies) {
  const without = await nodeCpu(cluster);
  const streams = [];
  for (const cookie of cookies) streams.push(await follow(portal, cookie));
  const withPages = await nodeCpu(cluster);
  assert(streams.every((it) => !it.complete), "a stream has ended");
  await session(context, portal.url, "officer");
  const page = await context.newPage();
  await page.goto(`${portal.url}/secondary`);
  const referral_to_queue_ms = await referralTimes(page, cluster);
  streams.forEach((it) => it.on("error", () => {}).destroy());
  return { node_cpu_percent: { without, with_pages: withPages }, referral_to_queue_ms };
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
  const cookies = await signInAll(context, cluster, portal);
  const memory_mb = await memory(portal, cookies);
  const figures = await live(context, cluster, portal, cookies);
  console.log(JSON.stringify({ people, scans, sessions, first_page_bytes: bytes, scan_to_verdict_ms, memory_mb, ...figures }));
} finally {
  await Promise.all([browser.close(), cluster.stop(), provider.stop()]);
}
