// Carries what the officer has entered for a decision over to the next check of the same party.

/** @typedef {Record<string, string>} Choices By field. The fields of one traveller end in their place, as in `class-0`. */

/**
 * The choices after a traveller has left the party.
 * @param {Choices} choices
 * @param {number} place
 * @returns {Choices}
 */
export function withoutTraveller(choices, place) {
  /** @type {Choices} */
  const moved = {};
  for (const [name, value] of Object.entries(choices)) {
    const [kind, own] = name.split("-");
    if (own === undefined || Number(own) < place) moved[name] = value;
    else if (Number(own) > place) moved[`${kind}-${Number(own) - 1}`] = value;
  }
  return moved;
}

/**
 * A choice is put back only where the officer sees it. A decision never is: it was made on another verdict.
 * @param {Choices} choices
 * @param {Element} form
 */
export function applyChoices(choices, form) {
  for (const [name, value] of Object.entries(choices)) {
    if (name.startsWith("decision")) continue;
    const control = form.querySelector(`[name="${name}"]`);
    if (!value || !(control instanceof HTMLInputElement || control instanceof HTMLSelectElement) || control.closest("[hidden]")) continue;
    control.value = value;
    control.closest("details")?.setAttribute("open", "");
    // A reason was given for another verdict, so it must be confirmed before it overrules this one.
    if (name === "comment") control.dataset.earlier = "";
  }
}
