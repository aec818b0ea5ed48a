// Keeps what was typed into a form until it is saved or discarded, and puts it back when the form is shown again.

import { controlsOf, describe, identityOf, initialValueOf, isTracked, pathOf, setValue, valueOf } from "./form-fields.js";
import { askBeforeLeaving } from "./leaving.js";
import { discard, isKept, keep, newName, recall } from "./tab-store.js";

/** @typedef {{ before: string, value: string, text: string }} Change */
/** @typedef {{ name: string, identity: string, page: string, changes: Record<string, Change> }} Draft */
/** @typedef {{ name: string, path: string, isFinal: boolean }} Sent */

/** Names the draft whose form was sent, until a page shows what became of it. */
const SENT = "sent";

const notice = document.querySelector("#drafts");
const [isPosted, isRefused] = ["data-posted", "data-refused"].map((name) => notice?.hasAttribute(name) ?? false);

/**
 * By the identity of their form.
 * @type {Map<string, Draft>}
 */
const drafts = new Map();
/** @type {HTMLFormElement | null} */
let sending = null;

const trackedForms = () => [...document.forms].filter(isTracked);

/**
 * Input is never put back by an identity that two forms share: it could land on the wrong record.
 * @param {string} identity
 */
function onlyForm(identity) {
  const forms = trackedForms().filter((form) => identityOf(form) === identity && controlsOf(form).size > 0);
  return forms.length === 1 ? forms[0] : null;
}

/** @param {boolean} staysInPortal */
function wouldLose(staysInPortal) {
  return trackedForms().some((form) => {
    if (form === sending) return false;
    const draft = drafts.get(identityOf(form));
    const hasFile = [...form.querySelectorAll("input")].some((it) => it.name && it.files?.length);
    return hasFile || (draft !== undefined && !(staysInPortal && isKept(draft.name) && onlyForm(draft.identity)));
  });
}

/** @param {string} identity */
function drop(identity) {
  const draft = drafts.get(identity);
  if (draft) discard(draft.name);
  drafts.delete(identity);
}

/**
 * Notes the fields that differ from what the form first showed.
 * @param {HTMLFormElement} form
 */
function record(form) {
  const identity = identityOf(form);
  /** @type {Draft} */
  const draft = drafts.get(identity) ?? { name: newName("form"), identity, page: isPosted ? "" : location.pathname + location.search, changes: {} };
  for (const [key, control] of controlsOf(form)) {
    const [before, value] = [draft.changes[key]?.before ?? initialValueOf(control), valueOf(control)];
    if (value === before) delete draft.changes[key];
    else draft.changes[key] = { before, value, text: describe(control) };
  }
  askBeforeLeaving(wouldLose);
  if (!Object.keys(draft.changes).length) return drop(identity);
  drafts.set(identity, draft);
  keep(draft.name, draft);
  // The answer to a POST has no address of its own, so the lock returns to the form's.
  if (isPosted && draft.page) document.querySelector(".masthead__user [name=back]")?.setAttribute("value", draft.page);
}

/**
 * @param {HTMLFormElement} form
 * @param {string[]} leftOver
 */
function announce(form, leftOver) {
  const shown = notice instanceof HTMLTemplateElement ? document.importNode(notice.content, true).firstElementChild : null;
  if (!shown) return;
  shown.querySelector("ul")?.append(...leftOver.map((textContent) => Object.assign(document.createElement("li"), { textContent, dir: "auto" })));
  if (!leftOver.length) shown.querySelector("[data-left-over]")?.remove();
  shown.querySelector("button")?.addEventListener("click", () => {
    drop(identityOf(form));
    form.reset();
    for (const control of form.querySelectorAll(".restored")) control.classList.remove("restored");
    shown.remove();
    [...controlsOf(form).values()][0]?.focus();
  });
  const heading = form.querySelector(":scope > :is(h1, h2, h3)");
  if (heading) heading.after(shown);
  else form.prepend(shown);
  form.closest("details")?.setAttribute("open", "");
}

/**
 * A field that somebody has changed in the meantime is not overwritten; its input is listed instead.
 * @param {HTMLFormElement} form
 * @param {Draft} draft
 */
function restore(form, { changes }) {
  const controls = controlsOf(form);
  /** @type {string[]} */
  const leftOver = [];
  for (const [key, { before, value, text }] of Object.entries(changes)) {
    const control = controls.get(key);
    if (!control) {
      leftOver.push(text);
    } else if (initialValueOf(control) === value) {
      delete changes[key];
    } else if (initialValueOf(control) === before && [before, value].includes(valueOf(control)) && setValue(control, value)) {
      control.classList.add("restored");
      control.closest("details")?.setAttribute("open", "");
    } else {
      leftOver.push(text);
      delete changes[key];
    }
  }
  if (leftOver.length || Object.keys(changes).length) announce(form, leftOver);
}

/**
 * For a form that came back from the portal, with an error or another row. Returns whether it came with its input.
 * @param {HTMLFormElement} form
 * @param {Draft} draft
 */
function takeAnswer(form, { changes }) {
  const controls = controlsOf(form);
  const isRepeated = !isRefused || [...controls].some(([key, control]) => key in changes && initialValueOf(control) !== changes[key].before);
  if (isRepeated) for (const key of Object.keys(changes)) if (!controls.has(key)) delete changes[key];
  return isRepeated;
}

/**
 * Discards the draft that was sent, if this page shows that the portal has taken it.
 * @returns {Sent | null} The one that is still not saved.
 */
function settle() {
  /** @type {Sent | null} */
  const sent = JSON.parse(sessionStorage.getItem(SENT) ?? "null");
  if (!sent) return null;
  const goesOn = !sent.isFinal && [...document.forms].some((form) => pathOf(form) === sent.path);
  if (isPosted && (isRefused || goesOn)) return sent;
  forgetSent();
  // Without an answer, as after a lost connection, the user arrives by going back or by an address.
  const [visit] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  if (isPosted || visit?.redirectCount || document.querySelector("main > .usa-alert--success")) discard(sent.name);
  return null;
}

async function restoreAll() {
  const sent = settle();
  for (const { name, value } of await recall("form")) {
    const draft = /** @type {Draft} */ (value);
    const form = onlyForm(draft.identity);
    if (name === sent?.name) document.querySelector("[data-draft-kept]")?.removeAttribute("hidden");
    if (!form) continue;
    // The user may have begun to type already. Those fields stay as they are, and are recorded below.
    drop(draft.identity);
    drafts.set(draft.identity, draft);
    if (name !== sent?.name || !takeAnswer(form, draft)) restore(form, draft);
    record(form);
    if (form === sending) noteSent(form);
  }
}

/** @param {HTMLFormElement} form */
function noteSent(form) {
  const [path, draft] = [pathOf(form), drafts.get(identityOf(form))];
  // A form that needs a file cannot come back for more input; if it shows again, it is a new one.
  const isFinal = form.querySelector("[type=file][required]") !== null;
  if (draft) sessionStorage.setItem(SENT, JSON.stringify({ name: draft.name, path, isFinal }));
  // A signature or a second attempt continues the request that was sent before.
  else if (JSON.parse(sessionStorage.getItem(SENT) ?? "null")?.path !== path) forgetSent();
}

/** Call it before leaving by script: the next page says nothing about a form that was sent earlier. */
export function forgetSent() {
  sessionStorage.removeItem(SENT);
}

addEventListener("input", ({ target }) => {
  const form = target instanceof Element ? target.closest("form") : null;
  if (!form || !isTracked(form)) return;
  sending = null;
  record(form);
});

addEventListener("submit", ({ target }) => {
  if (!(target instanceof HTMLFormElement)) return;
  sending = target;
  if (isTracked(target)) record(target);
  noteSent(target);
}, true);

addEventListener("click", ({ target }) => {
  const link = target instanceof Element ? target.closest("a[href]:not([target], [href^='#'])") : null;
  if (!link) return;
  forgetSent();
  const form = link.closest("form");
  if (form && link.textContent?.trim() === "Cancel") drop(identityOf(form));
});

restoreAll();
