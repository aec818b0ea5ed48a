// The elements of the lane, the lines of its scan box, and its requests.

/**
 * @param {string} selector
 * @param {ParentNode} within
 */
export function find(selector, within = document) {
  const element = within.querySelector(selector);
  if (!(element instanceof HTMLElement)) throw new Error(`the lane has no ${selector}`);
  return element;
}

export const entry = /** @type {HTMLFormElement} */ (find("#entry"));
/** Its text is the party. Everything else that is typed or edited is written to it. */
export const box = /** @type {HTMLTextAreaElement} */ (find("#party"));
export const result = find("#result");

/** @param {string} name */
export const field = (name, form = entry) => /** @type {HTMLInputElement} */ (find(`[name="${name}"]`, form));
/** @param {string} id */
export const copyOf = (id) => document.importNode(/** @type {HTMLTemplateElement} */ (find(`#${id}`)).content, true);

export const PERSON = ["name", "birth_date", "nationality", "document"];
const VEHICLE = ["plate", "conveyance"];

/** @param {string[]} values In the order of `PERSON`. */
export const personLine = (values) => values.map((it, at) => (at < 3 ? it.replaceAll(";", ",") : it)).join("; ").replace(/[; ]+$/, ";");
/** @param {string} number */
export const redressLine = (number) => number && `redress: ${number.replaceAll(";", "?")}`;
/** @param {(name: string) => string} valueOf */
export const vehicleLines = (valueOf) => VEHICLE.flatMap((name) => valueOf(name).split(";").map((it) => it.trim() && `${name} ${it.trim()}`));
/** @param {string[]} lines Empty ones are left out. */
export const asText = (lines) => lines.map((line) => line && `${line}\n`).join("");

/** The box, followed by the typed fields as lines. */
export function allLines() {
  const valueOf = (/** @type {string} */ name) => field(name).value.trim();
  const person = PERSON.map(valueOf);
  return asText([box.value.trim(), person.some(Boolean) ? personLine(person) : "", redressLine(valueOf("redress_number")), ...vehicleLines(valueOf)]);
}

export function focusBox() {
  box.focus();
  box.setSelectionRange(box.value.length, box.value.length);
  box.scrollTo(0, box.scrollHeight);
}

/** Moves the typed fields into the box, and starts a new line there. */
export function gather() {
  box.value = allLines();
  for (const name of [...PERSON, "redress_number", ...VEHICLE]) field(name).value = "";
  focusBox();
}

/** A little longer than the portal waits for a node. */
const TIMEOUT_MS = 12_000;

/**
 * The fragment is null if anything else came back, or nothing did.
 * @param {string} url
 * @param {FormData} [body]
 */
export async function request(url, body, timeoutMs = TIMEOUT_MS) {
  try {
    const options = { headers: { "x-fragment": "yes" }, signal: AbortSignal.timeout(timeoutMs) };
    const response = await fetch(url, body ? { ...options, method: "POST", body } : options);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    return { status: response.status, fragment: page.querySelector("body > [data-fragment]") };
  } catch {
    return { status: 0, fragment: null };
  }
}
