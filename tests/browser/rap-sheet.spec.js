// A rap sheet from a simulated Nlets switch, read at secondary.

import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { desk, refer } from "./cases.js";
import { expect, startPlayground, test as base } from "./harness.js";

const MARKUP = "<b>Theft</b> <img src=x>";
const cycle = (date, charge) => `<RapSheetCycle>
  <Arrest id="arrest-${date}"><ActivityDate><Date>${date}</Date></ActivityDate>
    <ArrestCharge><ChargeText><![CDATA[${charge}]]></ChargeText><ChargeSeverityText>Felony</ChargeSeverityText></ArrestCharge></Arrest>
  <Sentencing><Sentence><SentenceDescriptionText>Two years of confinement, suspended for five years on the conditions that the defendant pays
restitution, reports monthly to the county's supervision office and has no contact with the complainant</SentenceDescriptionText></Sentence></Sentencing>
</RapSheetCycle>`;
const SHEET = `<RapSheet>
  <Agency id="sheriff"><OrganizationName>Webb County Sheriff</OrganizationName></Agency>
  <RapSheetPerson>
    <PersonName><PersonGivenName>Iván</PersonGivenName><PersonSurName>Petrov</PersonSurName></PersonName>
    <PersonBirthDate><Date>1970-01-02</Date></PersonBirthDate>
    <PersonSSNIdentification><IdentificationID>078-05-1120</IdentificationID></PersonSSNIdentification>
    <SubjectCautionInformationText>Violent</SubjectCautionInformationText>
  </RapSheetPerson>
  ${cycle("2011-01-13", "Burglary")}${cycle("2015-06-30", MARKUP)}
  <ArrestAgencyAssociation><ActivityReference ref="arrest-2011-01-13"/><OrganizationReference ref="sheriff"/></ArrestAgencyAssociation>
</RapSheet>`;

function reply(message) {
  const field = (name) => message.match(`${name}>([^<]*)<`)[1];
  const key = field("MessageKeyCodeText");
  return `<NLETS><NLETSMessageHeader><MessageKeyCodeText>${key.replace("Q", "R")}</MessageKeyCodeText>
    <OriginatingORIID>${field("DestinationORIID").padEnd(9, "0")}</OriginatingORIID><DestinationORIID>${field("OriginatingORIID")}</DestinationORIID>
    <DocumentControlFieldText>${field("DocumentControlFieldText")}</DocumentControlFieldText></NLETSMessageHeader>
    <NLETSResponseData>${key === "FQ" ? SHEET : "<ResponseText>PETROV,IVAN SID/TX0123</ResponseText>"}</NLETSResponseData></NLETS>`;
}

const test = base.extend({
  /** A cluster of its own, whose partner for criminal histories is the switch. */
  site: async ({}, use) => {
    const cluster = await startPlayground(["--nodes", "1", "--gateway"]);
    const server = createServer(async (request, response) => response.end(reply(await text(request))));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const [file, secrets] = [join(cluster.dir, "partner.json"), join(cluster.ready.gateway.dir, "secrets")];
    copyFileSync(join(secrets, "sample-feed.key"), join(secrets, "iii.key"));
    writeFileSync(join(secrets, "iii.nlets"), "ori = TXCBP0001\nagency = CBP Laredo\nphone = 9565550100\nhistories = TX\n", { mode: 0o600 });
    const [address, query] = [`http://127.0.0.1:${server.address().port}/`, { service: "iii", protocol: "nlets-xml", deadline_ms: 30_000 }];
    writeFileSync(file, JSON.stringify({ name: "iii", partner: "SAMPLE-POLICE", agreement: "sample-feed", system: "sample-feed", address, query }));
    await cluster.cli("--as", "custodian", "interface", "declare", "iii", "--file", file, "--enable");
    await cluster.cli("--as", "registrar", "interface", "approve", "iii", "--expected-version", 1);
    await expect.poll(async () => (await cluster.cli("interface", "show", "iii")).status.state, { timeout: 60_000 }).toBe("running");
    await use(cluster);
    await cluster.stop();
    server.close();
  },
  baseURL: ({ site }, use) => use(site.ready.portal),
});

test("a rap sheet is shown at secondary as indented text", { tag: "@full" }, async ({ page, site, signIn, check }) => {
  const { eventually, row, press, fill } = desk(page);
  await refer(site, "--name=Ivan Petrov", "--dob=1970-01-02");
  await signIn("officer");
  await page.goto("/secondary");
  await eventually(row("Ivan Petrov"));
  await row("Ivan Petrov").getByRole("button", { name: "Take" }).click();
  await press("Criminal history");
  await fill({ Reason: "Case 17" });
  await check("rap-sheet-ask");
  const [tab] = await Promise.all([page.waitForEvent("popup"), press("Ask III")]);
  await expect(tab.locator("partner-answers")).toContainText("Burglary");
  await page.goto(tab.url());
  await tab.close();
  await check("rap-sheet");

  const panel = page.locator("partner-answers");
  const shown = await panel.innerText();
  expect(shown).toContain("CAUTION: Violent\nRap sheet\n  Person\n    Name: Iván Petrov\n");
  expect(shown).toContain("  Cycle 1 of 2\n    Arrest\n      By: Webb County Sheriff\n");
  expect(shown).toContain(`        Charge: ${MARKUP}\n`);
  expect(shown).not.toContain("078-05-1120");
  await expect(panel.getByText("CAUTION: Violent")).toHaveCSS("font-weight", "700");
  await expect(panel.locator("b, img")).toHaveCount(0);
});
