// Loads a traveller's photographs beside the verdict, and has a partner compare one of them with a live photograph.

import { withFiles } from "./lane-files.js";
import { field, find, focusBox, request } from "./lane-page.js";
import { prepare } from "./photograph.js";
import { t } from "./texts.js";

/** What a node takes. */
const LIVE_BYTES_MAX = 256 * 1024;
/** A little longer than a node waits for the partner. */
const COMPARISON_MS = 40_000;

const camera = /** @type {HTMLInputElement} */ (find("#camera"));
/**
 * The photograph for which a live one is being chosen.
 * @type {HTMLElement | null}
 */
let reference = null;

/** @param {HTMLElement} faces */
function formOf({ dataset }) {
  const body = new FormData();
  body.set("csrf", field("csrf").value);
  body.set("sources", dataset.sources ?? "");
  return withFiles(body, dataset.files ?? "");
}

/** @param {HTMLElement} faces */
export async function loadFaces(faces) {
  const button = find("button", faces);
  button.textContent = t("Loading photographs");
  const { fragment } = await request("/lane/faces", await formOf(faces));
  if (!fragment) return void (button.textContent = t("Photographs not loaded. Try again"));
  if (document.activeElement === button) focusBox();
  faces.replaceChildren(fragment);
}

/**
 * For each decision, the requests for its doubted chips by the ID of their files.
 * @type {WeakMap<HTMLFormElement, Map<string | undefined, Promise<FormData>>>}
 */
const doubted = new WeakMap();

/**
 * Holds the doubted chips of a decision, because the lane forgets its files before the decision is recorded.
 * @param {HTMLFormElement} form
 * @param {Element} result
 */
export function holdChips(form, result) {
  const all = /** @type {NodeListOf<HTMLElement>} */ (result.querySelectorAll(".faces[data-doubted]"));
  doubted.set(form, new Map([...all].map((it) => [it.dataset.files, formOf(it)])));
}

/**
 * Sends secondary the photographs of those who were referred. Each place holds a warning, which stays unless that succeeds.
 * @param {HTMLFormElement} form
 * @param {Element} outcome
 */
export async function keepChips(form, outcome) {
  const places = /** @type {NodeListOf<HTMLElement>} */ (outcome.querySelectorAll("[data-referred]:not([data-pending])"));
  for (const place of places) place.hidden = true;
  for (const place of places) {
    const body = await doubted.get(form)?.get(place.dataset.files);
    body?.set("crossing", place.dataset.referred ?? "");
    const answer = body && (await request("/lane/faces/kept", body));
    if (answer?.status === 200 && answer.fragment) place.replaceChildren(answer.fragment);
    place.hidden = false;
  }
}

/**
 * @param {HTMLElement} face
 * @param {File} file
 */
async function compare(face, file) {
  const [faces, shown] = [face.closest(".faces"), find("[data-comparison]", face)];
  if (!(faces instanceof HTMLElement)) return;
  // Only the answer to the latest photograph finds its place.
  const place = Object.assign(document.createElement("div"), { textContent: t("Comparing") });
  shown.replaceChildren(place);
  const live = await prepare(file, LIVE_BYTES_MAX).catch(() => "");
  if (!live) return void (place.textContent = t("Not compared. Choose a JPEG or PNG file."));
  const body = await formOf(faces);
  for (const [name, value] of Object.entries({ live, record: face.dataset.record, image: face.dataset.image })) body.set(name, value ?? "");
  const { fragment } = await request("/lane/faces/comparison", body, COMPARISON_MS);
  place.replaceWith(fragment ?? t("Not compared. No answer arrived."));
}

addEventListener("click", ({ target }) => {
  const button = target instanceof Element ? target.closest(".faces button") : null;
  const faces = button?.closest(".faces");
  if (!button || !(faces instanceof HTMLElement)) return;
  if (!button.matches("[data-compare]")) return void loadFaces(faces);
  reference = button.closest("figure");
  camera.click();
});

camera.addEventListener("change", () => {
  const file = camera.files?.[0];
  camera.value = "";
  if (file && reference?.isConnected) compare(reference, file);
  reference = null;
  focusBox();
});
