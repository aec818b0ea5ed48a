// A user of another agency, with the agreement and the control officer that such an account needs.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { authenticator } from "./accounts.js";
import { day } from "./cases.js";
import { expect } from "./harness.js";

const [AGENCY, AGENT, LIAISON] = ["MARSHALS", "marshal", "liaison"];

/** Returns the secret with which the user sets a password. */
async function createPartner(cluster, functions) {
  const run = (command, ...more) => cluster.cli(...command.split(" "), ...more);
  const runByBoth = async ([first, second], command, ...more) => {
    await expect(run(`--as ${first} ${command}`, ...more)).rejects.toThrow(/second-person/);
    await run(`--as ${second} ${command}`, ...more);
  };
  const file = (name) => join(cluster.dir, name);
  const account = async (user, flags) => {
    await run(`user request ${user} --station 2404 --name ${user} ${flags}`);
    for (const it of [`--background bi --completed ${day(-1)} --adjudicated`, `--course ${day(-1)}`, "--nationality national"]) await run(`user standing ${user} ${it}`);
    await run(`user approve ${user}`);
  };
  const covered = functions.map((it) => `--function ${it}`).join(" ");
  await run(`agency put ${AGENCY} --name Marshals --external true --accepts-level-one true`);
  await run(`agreement draft ${AGENCY} moa-1 --kind moa ${covered} --dataset tecs --level 1 --redissemination --authority Statute --effective ${day(-1)} --expires ${day(90)}`);
  for (const step of ["review", "approve"]) await run(`agreement ${step} ${AGENCY} moa-1`);

  await run("pki issue", file("pki"), "user", LIAISON);
  await account(LIAISON, `--agency CBP --category control-officer --control-officer control-officer --certificate ${LIAISON}`);
  await run(`--as policy-officer role put liaison ${covered}`);
  await run(`user grant ${LIAISON} --role liaison`);
  await runByBoth(["custodian", "policy-officer"], `role put liaison ${covered} --function function-grant --function user-view`);
  for (const officer of ["control-officer", "control-officer-2"]) {
    await run(`--as ${officer} user assign ${LIAISON}`, ...functions.map((it) => `--right=${it}:${AGENCY}:tecs`));
  }
  const context = file(`context-${LIAISON}.json`);
  writeFileSync(context, readFileSync(file("context-control-officer.json"), "utf8").replaceAll("control-officer", LIAISON));
  const { key } = await run("signing-key", file(`signing/${LIAISON}.key`), "--context", context);
  await runByBoth(["control-officer-2", "control-officer"], `user signing-key ${LIAISON} --key`, key);

  await account(AGENT, `--agency ${AGENCY} --category general --control-officer ${LIAISON}`);
  for (const it of functions) await run(`user grant ${AGENT} --function ${it} --context`, context);
  await run(`user enrol ${AGENT} --secret`, file("partner-enrolment"));
  return readFileSync(file("partner-enrolment"), "utf8").trim();
}

/** Creates the partner's user, once for a cluster, and signs in with a password. */
export async function signInAsPartner(page, cluster, functions) {
  const password = "copper lantern orchard pebble";
  const send = async (fields) => {
    for (const [id, value] of Object.entries({ port: "2404", agency: AGENCY, user: AGENT, ...fields })) await page.locator(`#${id}`).fill(value);
    await page.keyboard.press("Enter");
  };
  const enrolment = await createPartner(cluster, functions);
  await page.context().clearCookies();
  await page.goto("/enrol");
  await send({ enrolment, new_password: password, repeated: password });
  const nextCode = authenticator((await page.locator("#secret").textContent()).replaceAll(" ", ""));
  await page.goto("/sign-in");
  await page.getByText("I have read this notice").click();
  await send({ password, code: nextCode() });
  await expect(page.locator(".masthead__user")).toContainText(AGENCY);
}
