// Posts the details of an invitation. They are in the link's fragment, so that no log or Referer header holds them.

/** The form's field for each name in the link. */
const FIELDS = { user: "user", agency: "agency", port: "port", secret: "enrolment" };

function openInvitation() {
  const form = document.getElementById("invitation");
  if (!(form instanceof HTMLFormElement)) return;
  const details = new URLSearchParams(location.hash.slice(1));
  history.replaceState(null, "", location.pathname);
  const isComplete = Object.keys(FIELDS).every((name) => details.get(name));
  document.getElementById("incomplete")?.toggleAttribute("hidden", isComplete);
  if (!isComplete) return;
  for (const [name, field] of Object.entries(FIELDS)) {
    form.querySelector(`[name=${field}]`)?.setAttribute("value", details.get(name) ?? "");
  }
  form.submit();
}

// A link that is pasted into this tab changes only the fragment.
addEventListener("hashchange", openInvitation);
openInvitation();
