// The drop zone for files, and the loop that screens a job while its page is open.

const FILE_BYTES_MAX = 10_000_000;
const RETRIES_MAX = 20;
const RETRY_MS = 3000;

/**
 * Shows why work has stopped. Empty text hides the message.
 * @param {string} text
 */
export function showInterruption(text) {
  document.querySelector("#reason")?.replaceChildren(text);
  document.querySelector("#interrupted")?.toggleAttribute("hidden", !text);
}

/**
 * Replaces the content of an element with that of its counterpart on another page, and says whether there is one.
 * @param {Document} page
 * @param {string} selector
 */
export function adopt(page, selector) {
  const fresh = page.querySelector(selector);
  if (fresh) document.querySelector(selector)?.replaceChildren(...fresh.childNodes);
  return fresh !== null;
}

/** @param {HTMLInputElement} input */
function acceptDrops(input) {
  // The whole page takes the file: after a near miss, the browser would open it instead.
  for (const name of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
    addEventListener(name, (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      input.parentElement?.classList.toggle("drop--over", name === "dragover");
      if (name !== "drop" || input.disabled) return;
      input.files = event.dataTransfer.files;
      input.dispatchEvent(new Event("change"));
    });
  }
  input.addEventListener("change", () => {
    const bytes = [...(input.files ?? [])].reduce((sum, file) => sum + file.size, 0);
    const problem = bytes > FILE_BYTES_MAX ? `This is larger than 10 MB. Use “${input.dataset.command}” on the command line.` : "";
    input.setCustomValidity(problem);
    document.querySelector("#file-error")?.replaceChildren(problem);
    document.querySelector("#file-error")?.toggleAttribute("hidden", !problem);
  });
}

/**
 * Takes steps until the job is finished, the session ends or a step keeps failing.
 * @param {HTMLFormElement} form
 */
async function screen(form) {
  form.hidden = true;
  let failures = 0;
  while (form.isConnected) {
    const response = await fetch(form.action, { method: "POST", body: new FormData(form) }).catch(() => undefined);
    const text = await response?.text().catch(() => undefined);
    const status = response && text ? response.status : 503;
    const page = new DOMParser().parseFromString(text ?? "", "text/html");
    // The idle lock removes the form.
    if (!form.isConnected) return;
    // An ordinary request asks the user to authenticate, and then repeats the step.
    if (status === 401) return form.submit();
    if (status === 200 && !adopt(page, "#progress")) return location.reload();
    if (status === 200) {
      failures = 0;
      showInterruption("");
      continue;
    }
    const retries = (status > 500 || status === 429) && ++failures <= RETRIES_MAX;
    const reason = page.querySelector("[role=alert]")?.textContent?.trim() ?? "The portal is not answering";
    showInterruption(`${reason.replace(/\.$/, "")}.${retries ? " Trying again." : ""}`);
    if (!retries) break;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  form.hidden = false;
}

const file = document.querySelector(".drop input");
if (file instanceof HTMLInputElement) acceptDrops(file);

const step = document.querySelector(".next-step");
if (step instanceof HTMLFormElement) void screen(step);
