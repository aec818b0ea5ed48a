// The barcode of a driver's licence. A reader types it as many lines, which become one line of the scan box.

import { box, gather } from "./lane-page.js";

/** A barcode has no end mark, so it ends when the reader has sent nothing for this long. */
const QUIET_MS = 400;

const HEADER = /(?:ANSI ?|AAMVA)\d{6}/;
/** What a reader makes of the characters before the header. */
const PREAMBLE = /^(?:\][A-Za-z]\d)?[@\s\p{Cc}]*$/u;
const ELEMENT = /^(?:[\s\p{Cc}]*$|\p{Cc}*[DEIPZ][A-Z]{2})/u;
/** A zone's line, or a typed traveller. Inside a barcode it would not be screened. */
const OTHER = /^(?=.*<)[A-Z0-9<]{30,}$|^[^\d;]*;( |$)/;
const FOLDED = "licence: ";

/**
 * The first barcode that is still in lines of its own, as the range of those lines.
 * @param {string[]} lines
 */
function rangeIn(lines) {
  const header = lines.findIndex((line) => HEADER.test(line) && !line.startsWith(FOLDED));
  if (header < 0) return null;
  let [start, end] = [header, header + 1];
  while (start > 0 && PREAMBLE.test(lines[start - 1])) start--;
  while (end < lines.length && ELEMENT.test(lines[end]) && !OTHER.test(lines[end]) && !HEADER.test(lines[end])) end++;
  return { start, end };
}

export function foldBarcodes() {
  const lines = box.value.split("\n");
  for (let range = rangeIn(lines); range; range = rangeIn(lines)) {
    const barcode = lines.slice(range.start, range.end).join("\n");
    lines.splice(range.start, range.end - range.start, FOLDED + JSON.stringify(barcode));
    box.value = lines.join("\n");
  }
}

/** Whether the reader may be in the middle of a barcode, so that its Enter only ends a line. */
export function isInBarcode() {
  const lines = box.value.split("\n");
  return rangeIn(lines) !== null || lines.findLast((line) => line.includes("@") || !PREAMBLE.test(line))?.trim().endsWith("@") === true;
}

let timer = 0;

/**
 * Call it after each input: `check` runs once a barcode has ended.
 * @param {() => void} check
 */
export function awaitBarcode(check) {
  clearTimeout(timer);
  timer = setTimeout(() => isInBarcode() && check(), QUIET_MS);
}

/** The keys that came in quick succession, and what the focused field held before them. */
let run = { text: "", before: "", at: 0 };

/**
 * Moves a barcode that has begun in another field to the box, and gives the field its value back. Returns whether it did.
 * @param {KeyboardEvent} event
 */
export function routeBarcode({ key, target, timeStamp }) {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLSelectElement) || (key.length > 1 && key !== "Enter")) return false;
  if (timeStamp - run.at >= QUIET_MS) run = { text: "", before: target.value, at: 0 };
  const typed = run.text;
  run = { ...run, text: typed + key, at: timeStamp };
  // A list takes no text, and the space of the header would open it.
  const hasBegun = target instanceof HTMLSelectElement ? run.text === "@" : /^(?:@Enter|@?\W?(?:ANSI ?|AAMVA)\d)$/.test(run.text);
  if (!hasBegun) return false;
  target.value = run.before;
  target.dispatchEvent(new Event("input", { bubbles: true }));
  gather();
  box.value += typed;
  return true;
}

addEventListener("focusin", () => (run.at = -Infinity));
