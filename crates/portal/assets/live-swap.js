// Reads a page in the background, and updates an element in place, so that focus, input and selection survive.

/** A little longer than the portal waits for a node. */
const TIMEOUT_MS = 12_000;
const ITEM = "[data-key], article, tr, li";

/**
 * Gives the page, or else the status, which is 0 if nothing arrived.
 * @param {string} url
 * @param {string[]} ids The elements that will be used.
 * @returns {Promise<Document | number>}
 */
export async function read(url, ids) {
  try {
    const response = await fetch(url, { headers: { "x-live": ids.join(" ") }, signal: AbortSignal.timeout(TIMEOUT_MS) });
    return response.ok ? new DOMParser().parseFromString(await response.text(), "text/html") : response.status;
  } catch {
    return 0;
  }
}

/**
 * What a row or card is about; empty if that is not known.
 * @param {Element} element
 */
function subjectOf(element) {
  if (!element.matches(ITEM)) return "";
  return element.getAttribute("data-key") ?? element.querySelector("a[href]")?.getAttribute("href") ?? "";
}

/** @param {Node} node */
function keyOf(node) {
  if (!(node instanceof Element)) return node.nodeName;
  return [node.nodeName, node.getAttribute("id"), node.getAttribute("name"), subjectOf(node)].join(" ");
}

/** @param {Element} control */
function isEdited(control) {
  if (control instanceof HTMLSelectElement) {
    const preset = [...control.options].findIndex((option) => option.defaultSelected);
    return control.selectedIndex !== Math.max(preset, 0);
  }
  if (control instanceof HTMLInputElement && ["checkbox", "radio"].includes(control.type)) return control.checked !== control.defaultChecked;
  return (control instanceof HTMLInputElement || control instanceof HTMLTextAreaElement) && control.value !== control.defaultValue;
}

/** @param {Element} region */
function editedControls(region) {
  return [...region.querySelectorAll("input, select, textarea")].filter(isEdited);
}

/** @param {Element} control */
function itemOf(control) {
  const item = control.closest(ITEM);
  return item && subjectOf(item) ? item : null;
}

/**
 * Whether it has input outside any row or card, which an update could attach to another record.
 * @param {Element} region
 */
export function hasLooseInput(region) {
  return editedControls(region).some((control) => !itemOf(control));
}

/**
 * @param {Element} shown
 * @param {Element} fresh
 */
function copyAttributes(shown, fresh) {
  for (const name of new Set([...shown.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === shown.getAttribute(name)) continue;
    if (value === null) shown.removeAttribute(name);
    else shown.setAttribute(name, value);
  }
}

/**
 * Makes the children of `shown` those of `fresh`, and returns the elements that are new.
 * @param {Element} shown
 * @param {Element} fresh
 * @param {Element[]} kept Rows and cards with input. They stay whole, so their forms apply to the version that was read.
 * @returns {Element[]}
 */
function morph(shown, fresh, kept) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const node of shown.childNodes) {
    const key = keyOf(node);
    if (!unused.get(key)?.push(node)) unused.set(key, [node]);
  }
  /** @type {Element[]} */
  const added = [];
  const next = [...fresh.childNodes].map((node) => {
    const match = unused.get(keyOf(node))?.shift();
    if (match instanceof Element && node instanceof Element) {
      if (kept.includes(match)) return match;
      copyAttributes(match, node);
      added.push(...morph(match, node, kept));
    } else if (match && match.nodeValue !== node.nodeValue) {
      match.nodeValue = node.nodeValue;
    } else if (node instanceof Element) {
      added.push(node);
    }
    return match ?? node;
  });
  for (const node of [...unused.values()].flat()) if (!kept.some((item) => node.contains(item))) node.remove();
  const wanted = new Set(next);
  let at = shown.firstChild;
  for (const node of next) {
    // Moving an element would take its focus, so the text around it moves instead.
    const stays = node instanceof Element && node.parentNode === shown;
    while (at && at !== node && (!wanted.has(at) || (stays && !(at instanceof Element)))) at = at.nextSibling;
    if (at === node) at = node.nextSibling;
    else shown.insertBefore(node, at);
  }
  return added;
}

/**
 * @param {HTMLElement} region
 * @param {Element} fresh
 */
export function swap(region, fresh) {
  const focused = region.contains(document.activeElement) ? document.activeElement : null;
  const added = morph(region, fresh, editedControls(region).flatMap((control) => itemOf(control) ?? []));
  if (focused instanceof HTMLElement && focused !== document.activeElement) {
    // The keyboard goes on from the region if its row has gone, and never acts on another row.
    if (!focused.isConnected) region.tabIndex = -1;
    (focused.isConnected ? focused : region).focus({ preventScroll: true });
  }
  return added;
}
