// The party's rows. They are a view of the scan box: each edit rewrites the row's lines there at once.

import { filesLine, noteOwners } from "./lane-files.js";
import { asText, box, find, focusBox, PERSON, personLine, redressLine, result, vehicleLines } from "./lane-page.js";

export const roster = find("#roster");

/** The text at the start of the box that the rows stand for. What follows it was entered since the last check. */
let listed = "";

export const rows = () => [...roster.querySelectorAll("li")];
export const names = () => [...roster.querySelectorAll("[data-name]")].map((it) => it.textContent).join(", ");

/** Shows the rows of the answer that has just arrived. If it has none, the earlier rows stay. */
export function showRows() {
  const fresh = result.querySelector("[data-roster]");
  if (!(fresh instanceof HTMLTemplateElement)) return;
  if (roster.contains(document.activeElement)) focusBox();
  roster.replaceChildren(document.importNode(fresh.content, true));
  listed = box.value;
  // The row of a licence has its barcode in one line, without the holder's address.
  if (roster.querySelector("[data-barcode]")) writeBox();
}

export function clearRows() {
  roster.replaceChildren();
  listed = "";
}

/** False once the lines of the rows have been changed in the box itself. */
export const rowsAreCurrent = () => box.value.startsWith(listed);

function writeBox() {
  const added = box.value.slice(listed.length);
  listed = rows().map(({ dataset }) => dataset.lines + filesLine(dataset.files)).join("");
  box.value = listed + added;
  noteOwners(rows());
}

/**
 * @param {HTMLElement} row
 * @param {string} id Of held files; empty for none.
 */
export function setFiles(row, id) {
  row.dataset.files = id;
  writeBox();
}

/**
 * @param {HTMLElement} row
 * @param {string} name
 */
export const inputOf = (row, name) => /** @type {HTMLInputElement} */ (find(`[data-field=${name}]`, row));

/** @param {HTMLElement} row */
function linesOf(row) {
  const valueOf = (/** @type {string} */ name) => inputOf(row, name).value.trim();
  if ("vehicle" in row.dataset) return vehicleLines(valueOf);
  const redress = redressLine(valueOf("redress_number"));
  const visa = valueOf("visa") && `visa: ${valueOf("visa").replaceAll(";", "?")}`;
  const zone = row.querySelector("[data-alone]:checked") ? "" : row.dataset.zone;
  if (!zone) return [personLine(PERSON.map(valueOf)), redress, visa];
  const corrected = PERSON.map((name) => (valueOf(name) === inputOf(row, name).dataset.scanned ? "" : valueOf(name)));
  return [zone, corrected.some(Boolean) ? `correction: ${personLine(corrected)}` : "", redress, visa];
}

/** @param {HTMLElement} row */
export function openEditor(row) {
  const editor = row.querySelector("template");
  if (!editor || row.querySelector(".roster__editor")) return;
  row.dataset.before = row.dataset.lines;
  row.append(document.importNode(editor.content, true));
}

/** @param {HTMLElement} row */
export function applyEditor(row) {
  row.dataset.lines = asText(linesOf(row));
  row.dataset.edited = "";
  writeBox();
}

/**
 * Undoes the edit. Returns whether there was one.
 * @param {HTMLElement} row
 */
export function cancelEditor(row) {
  const wasEdited = "edited" in row.dataset;
  row.dataset.lines = row.dataset.before;
  delete row.dataset.edited;
  row.querySelector(".roster__editor")?.remove();
  writeBox();
  return wasEdited;
}

/** @param {HTMLElement} row */
export function removeRow(row) {
  row.remove();
  writeBox();
}
