// Asks before a page is left, if that would lose something.

/** @type {Set<(staysInPortal: boolean) => boolean>} */
const guards = new Set();
/** Whether a link or form of the portal is leading away. Otherwise the tab may be closing, and its storage with it. */
let staysInPortal = false;

/** @param {BeforeUnloadEvent} event */
function ask(event) {
  if ([...guards].some((wouldLose) => wouldLose(staysInPortal))) event.preventDefault();
  staysInPortal = false;
}

/** @param {(staysInPortal: boolean) => boolean} wouldLose */
export function askBeforeLeaving(wouldLose) {
  guards.add(wouldLose);
  addEventListener("beforeunload", ask);
}

/** For the lock, which no question may hold up, and for a request that carries the input itself. */
export function leaveWithoutAsking() {
  guards.clear();
}

for (const name of ["pointerdown", "keydown"]) addEventListener(name, () => (staysInPortal = false), true);

addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a[href]") : null;
  if (!(link instanceof HTMLAnchorElement) || link.target || event.ctrlKey || event.metaKey || event.shiftKey) return;
  staysInPortal = link.origin === location.origin;
});

addEventListener("submit", (event) => {
  staysInPortal = !event.defaultPrevented && event.submitter?.getAttribute("formaction") !== "/sign-out";
});
