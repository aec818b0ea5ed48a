// Tells a document reader's keys from the officer's, so that a scan reaches the box wherever the focus is.

import { box, gather } from "./lane-page.js";

/** Keys that follow each other faster than this may come from a reader. */
const BURST_MS = 250;

let burst = { text: "", at: 0 };
/** What the focused field held before the burst. */
let valueBefore = "";

/**
 * Whether a visa's zone is being scanned into a row's field for it, which takes both lines as one.
 * @param {Element} target
 */
export const isInVisaZone = (target) => target instanceof HTMLInputElement && target.dataset.field === "visa" && /^V([A-Z<]*|[A-Z<]{35}.*)$/.test(target.value);

/**
 * In a text field or a class list, the first "<" gives a scan away, and the field gets its value back.
 * @param {KeyboardEvent} event
 */
export function routeCharacter({ key, target, timeStamp }) {
  const recent = timeStamp - burst.at < BURST_MS ? burst.text : "";
  burst = { text: /[A-Z0-9]/.test(key) ? recent + key : "", at: timeStamp };
  if (target === box || key === " ") return;
  if (!(target instanceof HTMLInputElement || (target instanceof HTMLSelectElement && target.name.startsWith("class-")))) return gather();
  if (!recent) valueBefore = target.value;
  if (key !== "<" || isInVisaZone(target)) return;
  target.value = valueBefore;
  target.dispatchEvent(new Event("input", { bubbles: true }));
  gather();
  box.value += recent;
}

addEventListener("focusin", () => (burst.text = ""));
