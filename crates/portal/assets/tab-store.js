// Keeps values for this tab, encrypted with a key that only the pages of an unlocked session carry.

import { askBeforeLeaving } from "./leaving.js";

const PREFIX = "kept.";
const ITEMS_MAX = 30;
/** As long as a session can last. */
const AGE_MAX_MS = 12 * 3_600_000;

const secret = document.querySelector("#drafts")?.getAttribute("data-key");
const key = secret ? crypto.subtle.importKey("raw", new TextEncoder().encode(secret), "AES-GCM", false, ["encrypt", "decrypt"]) : null;

/**
 * The latest value of each item that is not in storage yet, or that did not fit.
 * @type {Map<string, string>}
 */
const unwritten = new Map();

/** @param {Uint8Array} bytes */
const toText = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
/** @param {string} text */
const toBytes = (text) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));

/** @returns {Map<string, string>} The encrypted items, by name. */
function stored() {
  const names = Object.keys(sessionStorage).filter((it) => it.startsWith(PREFIX));
  return new Map(names.map((it) => [it.slice(PREFIX.length), sessionStorage.getItem(it) ?? ""]));
}

/** While the lock or the sign-in page shows, the items are in its memory only. Nothing is left if nobody returns. */
const withheld = document.querySelector("[data-signed-out]") ? stored() : /** @type {Map<string, string>} */ (new Map());
for (const name of withheld.keys()) sessionStorage.removeItem(PREFIX + name);
if (withheld.size && document.querySelector(".masthead__user")) askBeforeLeaving(() => withheld.size > 0);
addEventListener("submit", () => {
  for (const [name, text] of withheld) sessionStorage.setItem(PREFIX + name, text);
  withheld.clear();
});

/** @param {string} kind */
export const newName = (kind) => `${kind}.${crypto.randomUUID()}`;

/** @param {string} name */
export const isKept = (name) => !unwritten.has(name);

/**
 * @param {string} name
 * @param {unknown} value
 */
export async function keep(name, value) {
  const text = JSON.stringify({ at: Date.now(), value });
  unwritten.set(name, text);
  if (!key) return;
  const iv = crypto.getRandomValues(new Uint8Array(12));
  const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await key, new TextEncoder().encode(text));
  if (unwritten.get(name) !== text) return;
  try {
    sessionStorage.setItem(PREFIX + name, `${toText(iv)} ${toText(new Uint8Array(sealed))}`);
    unwritten.delete(name);
  } catch {
    // The storage is full. The item stays unwritten, so leaving the page asks first.
  }
}

/** @param {string} name */
export function discard(name) {
  unwritten.delete(name);
  withheld.delete(name);
  sessionStorage.removeItem(PREFIX + name);
}

/**
 * Null if it is of another session, or too old.
 * @param {Promise<CryptoKey>} opener
 * @param {string} text
 * @returns {Promise<{ at: number, value: any } | null>}
 */
async function decrypt(opener, text) {
  try {
    const [iv, sealed] = text.split(" ").map(toBytes);
    const item = JSON.parse(new TextDecoder().decode(await crypto.subtle.decrypt({ name: "AES-GCM", iv }, await opener, sealed)));
    return Date.now() - item.at < AGE_MAX_MS ? item : null;
  } catch {
    return null;
  }
}

/**
 * The newest items of a kind, newest first. Every other item of the kind is discarded.
 * @param {string} kind
 * @returns {Promise<{ name: string, value: any }[]>}
 */
export async function recall(kind) {
  if (!key) return [];
  const own = [...stored()].filter(([name]) => name.startsWith(`${kind}.`));
  const opened = await Promise.all(own.map(async ([name, text]) => ({ name, item: await decrypt(key, text) })));
  const readable = opened.flatMap(({ name, item }) => (item ? [{ name, ...item }] : []));
  const newest = readable.sort((one, other) => other.at - one.at).slice(0, ITEMS_MAX);
  for (const [name] of own) if (!newest.some((it) => it.name === name)) discard(name);
  return newest;
}
