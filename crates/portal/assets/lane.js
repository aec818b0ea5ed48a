// The lane's keyboard handling. The server reads the input and renders every verdict; this swaps it into the page.

/** A little longer than the portal waits for a node. */
const TIMEOUT_MS = 12_000;
/** Keys that follow each other faster than this may come from a reader. */
const BURST_MS = 250;
/** Further photographs load on request, because each costs two of the officer's reads. */
const PHOTOGRAPHS_MAX = 3;

/**
 * @param {string} selector
 * @param {ParentNode} within
 */
function find(selector, within = document) {
  const element = within.querySelector(selector);
  if (!(element instanceof HTMLElement)) throw new Error(`the lane has no ${selector}`);
  return element;
}

const entry = /** @type {HTMLFormElement} */ (find("#entry"));
const box = /** @type {HTMLTextAreaElement} */ (find("#party"));
const [result, outcome, announcement] = [find("#result"), find("#outcome"), find("#announcement")];
/** @param {string} name */
const field = (name, form = entry) => /** @type {HTMLInputElement} */ (find(`[name="${name}"]`, form));
/** @param {string} id */
const copyOf = (id) => /** @type {HTMLTemplateElement} */ (find(`#${id}`)).content.cloneNode(true);

/** Counts changes of the input. An answer to an earlier input is never shown. */
let turn = 0;

/**
 * Takes the verdict off the screen.
 * @param {"ready" | "reading" | "checking"} state
 */
function withdraw(state) {
  result.replaceChildren(copyOf(state));
  announcement.textContent = "";
  return ++turn;
}

function focusBox() {
  box.focus();
  box.setSelectionRange(box.value.length, box.value.length);
  box.scrollTo(0, box.scrollHeight);
}

/** Moves the typed fields into the box, and starts a new line there. */
function gather() {
  /** @param {string} name */
  const take = (name) => {
    const value = field(name).value.trim();
    field(name).value = "";
    return value;
  };
  const person = ["name", "birth_date", "nationality", "document"].map(take);
  const vehicle = ["plate", "conveyance"].flatMap((name) => take(name).split(";").map((value) => value && `${name} ${value}`));
  const redress = take("redress_number").replaceAll(";", "?");
  const lines = [box.value.trim(), person.some(Boolean) && person.join("; ").replace(/[; ]+$/, ";"), redress && `redress: ${redress}`, ...vehicle];
  box.value = lines.map((line) => (line ? `${line}\n` : "")).join("");
  focusBox();
}

function clear() {
  gather();
  box.value = "";
  return withdraw("ready");
}

/**
 * The fragment is null if anything else came back, or nothing did.
 * @param {string} url
 * @param {FormData} [body]
 */
async function request(url, body) {
  try {
    const options = { headers: { "x-fragment": "yes" }, signal: AbortSignal.timeout(TIMEOUT_MS) };
    const response = await fetch(url, body ? { ...options, method: "POST", body } : options);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    return { status: response.status, fragment: page.querySelector("body > [data-fragment]") };
  } catch {
    return { status: 0, fragment: null };
  }
}

/** @param {Element} figure */
async function loadPhotograph(figure) {
  const button = find("button", figure);
  button.textContent = "Loading photograph";
  const { fragment } = await request(figure.getAttribute("data-source") ?? "");
  if (fragment) figure.replaceChildren(fragment);
  else button.textContent = "Photograph not loaded. Try again";
}

/** Announces a new verdict and loads its photographs. The offline banner stays until a connected answer arrives. */
function present() {
  if (result.querySelector("[data-advice]")) find("#connection").replaceChildren(...result.querySelectorAll(".offline"));
  const headlines = [...result.querySelectorAll("[data-announce]")];
  announcement.textContent = headlines.map((it) => it.textContent).join(". ");
  headlines.reverse().forEach((it) => it.scrollIntoView({ block: "nearest" }));
  [...result.querySelectorAll("[data-eager]")].slice(0, PHOTOGRAPHS_MAX).forEach(loadPhotograph);
}

async function check() {
  gather();
  const asked = withdraw(box.value ? "checking" : "ready");
  if (!box.value) return;
  const { status, fragment } = await request(entry.action, new FormData(entry));
  if (asked !== turn) return;
  // As a whole page, the request leads through sign-in and is then resumed.
  if (status === 401) return entry.submit();
  result.replaceChildren(fragment ?? copyOf("failed"));
  present();
}

/**
 * Frees the lane at once, so that the next scan cannot join this party. A decision that fails comes back below it.
 * @param {HTMLFormElement} form
 * @param {string} decision
 */
async function decide(form, decision) {
  const [problem, comment] = [find("[data-problem]", form), field("comment", form)];
  // The node asks for the same, but by then the verdict has left the screen.
  const choices = [.../** @type {NodeListOf<HTMLSelectElement>} */ (form.querySelectorAll("[name^=decision-]"))];
  const own = choices.map((it) => it.value || decision);
  const isAgainst = choices.some((it, place) => ("needsReason" in it.dataset ? own[place] === "admit" : ["refuse", "withdraw"].includes(own[place])));
  if (isAgainst && !comment.value.trim()) {
    problem.replaceChildren(copyOf("reason-needed"));
    return comment.focus();
  }
  const classes = [.../** @type {NodeListOf<HTMLSelectElement>} */ (form.querySelectorAll("[name^=class-]"))];
  const unclassed = classes.find((it, place) => own[place] === "admit" && !it.value);
  if (unclassed) {
    problem.replaceChildren(copyOf("class-needed"));
    return unclassed.focus();
  }
  const cleared = result.contains(form) ? clear() : turn;
  form.hidden = true;
  find("#unsaved").prepend(form);
  outcome.replaceChildren(copyOf("saving"));
  focusBox();
  const body = new FormData(form);
  body.set("decision", decision);
  const { status, fragment } = await request(form.action, body);
  if (status === 401) {
    form.append(Object.assign(document.createElement("input"), { name: "decision", value: decision }));
    return form.submit();
  }
  if (status === 200 && fragment) {
    outcome.replaceChildren(fragment);
    return form.remove();
  }
  outcome.replaceChildren();
  form.hidden = false;
  for (const it of form.querySelectorAll("[name=decision]")) it.classList.toggle("usa-button--outline", it.getAttribute("value") !== decision);
  problem.replaceChildren(fragment ?? copyOf("unconfirmed"));
  const wrong = form.elements.namedItem(fragment?.getAttribute("data-field") ?? "");
  if (cleared === turn) (wrong instanceof HTMLElement ? wrong : comment).focus();
}

let burst = { text: "", at: 0 };
/** The class that was chosen before the burst. */
let classBefore = "";

/**
 * Sends a reader's characters to the box wherever the focus is. In a text field or a class list, the first "<" gives a scan away.
 * @param {KeyboardEvent} event
 */
function routeCharacter({ key, target, timeStamp }) {
  const recent = timeStamp - burst.at < BURST_MS ? burst.text : "";
  burst = { text: /[A-Z0-9]/.test(key) ? recent + key : "", at: timeStamp };
  if (target === box || key === " ") return;
  if (target instanceof HTMLSelectElement && target.name.startsWith("class-")) {
    if (!recent) classBefore = target.value;
    if (key !== "<") return;
    target.value = classBefore;
  } else if (target instanceof HTMLInputElement) {
    if (key !== "<") return;
    const end = target.selectionStart ?? 0;
    target.setRangeText("", Math.max(0, end - recent.length), end);
  } else {
    return gather();
  }
  gather();
  box.value += recent;
}

addEventListener("focusin", () => (burst.text = ""));

addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing || !(target instanceof Element)) return;
  const decision = target.closest(".decision");
  if (key.length === 1) {
    routeCharacter(event);
  } else if (key === "Escape") {
    clear();
  } else if (["F2", "F4", "F8", "F9"].includes(key)) {
    event.preventDefault();
    const button = (decision ?? result).querySelector(`[aria-keyshortcuts=${key}]`);
    if (button instanceof HTMLElement && !event.repeat) button.click();
  } else if (key === "Enter" && (target === box || (decision && !target.matches("summary")))) {
    // A reader ends each line with Enter, so Enter never decides.
    event.preventDefault();
    if (target === box && !event.repeat) check();
  }
});

document.addEventListener("submit", (event) => {
  const { target, submitter } = event;
  if (!(target instanceof HTMLFormElement) || !target.closest(".lane")) return;
  event.preventDefault();
  if (target === entry) check();
  else if (submitter instanceof HTMLButtonElement) decide(target, submitter.value);
});

addEventListener("click", ({ target }) => {
  const button = target instanceof Element ? target.closest("button") : null;
  const figure = button?.closest(".photograph");
  if (figure) loadPhotograph(figure);
  if (button?.id === "clear") clear();
  if (button?.matches("[data-dismiss]")) {
    button.form?.remove();
    focusBox();
  }
});

entry.addEventListener("input", () => withdraw("reading"));

// A workstation remembers where it stands, and nothing about travellers.
for (const name of ["lane", "direction", "mode"]) {
  const control = field(name);
  if (control.closest("[data-unset]")) control.value = localStorage.getItem(`lane.${name}`) ?? control.value;
  control.addEventListener("change", () => localStorage.setItem(`lane.${name}`, control.value));
}

// A scan may have begun before this script ran.
if (box.value === box.defaultValue) box.value = box.dataset.lines ?? "";
else withdraw("reading");
delete box.dataset.lines;
delete find(".lane").dataset.scriptless;
focusBox();
present();
