// Tells the forms of the portal apart, and reads and writes their fields.

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */

/** Searches, keys, and forms whose own script keeps their input. */
const UNTRACKED_PATH = /^\/(search|audit|timeline|cases|lane|lane\/decision|lists\/import)$|\/(find|signing-key)$/;
const UNTRACKED = "[data-draft=off], [target], [role=search], .download";
/** Hidden fields that may differ between two showings of the same form, or that a script fills in, as with an image. */
const INCIDENTAL = /^(csrf|request_id|unsettled|entries|merge_with|through|kinds|page|after|from|show|days|size|image_data)$|version$/;
/** Longer than an id, shorter than anything sealed. */
const IDENTIFIER_CHARS_MAX = 40;

/**
 * Read from the attribute, because a field named "action" replaces the property.
 * @param {HTMLFormElement} form
 */
export const pathOf = (form) => new URL(form.getAttribute("action") ?? "", location.href).pathname;

/** @param {HTMLFormElement} form */
export function isTracked(form) {
  const isSecret = form.querySelector("[type=password]") !== null;
  return form.matches("main [method=post]") && !form.matches(UNTRACKED) && !isSecret && !UNTRACKED_PATH.test(pathOf(form));
}

/**
 * Where the form goes, and the record or step that it is about.
 * @param {HTMLFormElement} form
 */
export function identityOf(form) {
  const path = pathOf(form);
  // A new record keeps its input when its class changes from person to vehicle.
  const isIncidental = (/** @type {string} */ name) => INCIDENTAL.test(name) || (name === "class" && path.startsWith("/records/"));
  const hidden = [...form.querySelectorAll("input")].filter((it) => it.type === "hidden" && !isIncidental(it.name));
  return JSON.stringify([path, ...hidden.filter((it) => it.value.length <= IDENTIFIER_CHARS_MAX).map((it) => [it.name, it.value])]);
}

/** @param {Control} control */
const isTicked = (control) => control.type === "checkbox" || control.type === "radio";

/**
 * The controls whose values can be kept, by a key that is unique in the form. A confirmation must be given afresh.
 * @param {HTMLFormElement} form
 */
export function controlsOf(form) {
  const skipped = "[type=hidden], [type=file], [type=checkbox][required], [autocomplete=one-time-code]";
  /** @type {Map<string, Control>} */
  const controls = new Map();
  for (const control of /** @type {NodeListOf<Control>} */ (form.querySelectorAll(`:is(input, select, textarea)[name]:not(${skipped})`))) {
    let key = isTicked(control) ? `${control.name}=${control.value}` : control.name;
    while (controls.has(key)) key += "+";
    controls.set(key, control);
  }
  return controls;
}

/** @param {Control} control */
export function valueOf(control) {
  return control instanceof HTMLInputElement && isTicked(control) ? String(control.checked) : control.value;
}

/**
 * The value that the page arrived with.
 * @param {Control} control
 */
export function initialValueOf(control) {
  if (control instanceof HTMLSelectElement) return ([...control.options].findLast((it) => it.defaultSelected) ?? control.options[0])?.value ?? "";
  return control instanceof HTMLInputElement && isTicked(control) ? String(control.defaultChecked) : control.defaultValue;
}

/**
 * Returns false if the control does not offer the value.
 * @param {Control} control
 * @param {string} value
 */
export function setValue(control, value) {
  if (control instanceof HTMLSelectElement && ![...control.options].some((it) => it.value === value)) return false;
  if (control instanceof HTMLInputElement && isTicked(control)) control.checked = value === "true";
  else control.value = value;
  return true;
}

/**
 * The label and the value, as the user sees them.
 * @param {Control} control
 */
export function describe(control) {
  const label = control.labels?.[0]?.textContent ?? control.getAttribute("aria-label") ?? "";
  const shown = control instanceof HTMLSelectElement ? control.selectedOptions[0]?.text : control.value;
  const ticked = valueOf(control) === "true" ? "ticked" : "not ticked";
  return `${label.replace(/[\s*]+/g, " ").trim()}: ${isTicked(control) ? ticked : shown || "empty"}`;
}
