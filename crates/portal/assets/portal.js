// What every page shares: the idle lock, the drafts and loading state of forms, and the steps of a sign-in.

import { forgetSent } from "./drafts.js";
import { leaveWithoutAsking } from "./leaving.js";

const tabs = new BroadcastChannel("portcullis");

/**
 * Locks the session when no tab has had input for its limit, and tells the portal of input that sends no request.
 * @param {HTMLFormElement} form
 */
function watchIdle(form) {
  const limit = Number(form.dataset.idleSeconds) * 1000;
  let [active, reported] = [Date.now(), Date.now()];
  const onInput = () => {
    active = Date.now();
    tabs.postMessage("active");
    if (active - reported > limit / 5) {
      reported = active;
      // A failure needs no handling: the next page shows it.
      fetch("/active", { method: "POST", body: new FormData(form) }).catch(() => {});
    }
  };
  for (const name of ["keydown", "pointerdown", "wheel"]) addEventListener(name, onInput, { passive: true });
  form.addEventListener("submit", ({ submitter }) => {
    // The other button signs out, which discards what is kept.
    if (!submitter?.hasAttribute("formaction")) leaveWithoutAsking();
  });
  const clear = () => {
    clearInterval(timer);
    forgetSent();
    leaveWithoutAsking();
    document.querySelector("main")?.replaceChildren();
  };
  const timer = setInterval(() => {
    if (Date.now() - active < limit) return;
    clear();
    form.submit();
  }, 1000);
  tabs.onmessage = ({ data }) => {
    active = Date.now();
    if (data !== "closed") return;
    clear();
    location.replace(String(new FormData(form).get("back")));
  };
  tabs.postMessage("active");
}

const session = document.querySelector("form[data-idle-seconds]");
if (session instanceof HTMLFormElement) watchIdle(session);
if (document.querySelector("[data-signed-out]")) tabs.postMessage("closed");

// A page that the browser restored from memory may belong to a session that has ended.
addEventListener("pageshow", (event) => {
  if (!event.persisted) return;
  leaveWithoutAsking();
  location.reload();
});

addEventListener("submit", (event) => {
  const form = event.target;
  if (event.defaultPrevented || !(form instanceof HTMLFormElement) || form.classList.contains("download")) return;
  (event.submitter ?? form).setAttribute("aria-busy", "true");
});

for (const button of document.querySelectorAll("[data-back]")) {
  button.toggleAttribute("hidden", history.length < 2);
  button.addEventListener("click", () => history.back());
}

const menu = document.querySelector(".masthead__more");
if (menu instanceof HTMLDetailsElement) {
  for (const name of ["pointerdown", "focusin"]) {
    addEventListener(name, (event) => (menu.open &&= event.composedPath().includes(menu)));
  }
  menu.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    // At the lane, Escape would also clear the party.
    event.stopPropagation();
    menu.open = false;
    menu.querySelector("summary")?.focus();
  });
}

const invalid = document.querySelector("[aria-invalid=true]");
if (invalid instanceof HTMLElement) invalid.focus();

const leave = document.querySelector("a[data-leave]");
if (leave instanceof HTMLAnchorElement) {
  sessionStorage.setItem("next", leave.dataset.leave ?? "");
  location.replace(leave.href);
}

const arrival = document.querySelector("a[data-arrival]");
if (arrival instanceof HTMLAnchorElement && location.hash) {
  // A link that differs from this page only in its fragment would load nothing.
  arrival.search += arrival.search ? "&opened" : "?opened";
  arrival.hash = location.hash;
}

const restored = document.querySelector("[data-restore]");
if (restored instanceof HTMLInputElement) {
  restored.value = sessionStorage.getItem("next") ?? "";
  sessionStorage.removeItem("next");
}

const pending = document.querySelector("[data-auto-submit]");
if (pending instanceof HTMLFormElement) pending.requestSubmit();
