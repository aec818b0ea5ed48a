// Sends each step of an import without leaving the page, so that the chosen file stays in its field.

import { adopt, showInterruption } from "./batch.js";

/** @type {Record<string, string>} */
const ACTIVITIES = {
  preview: "Comparing the file with the source",
  import: "Importing. Once the file has arrived, this continues even if you leave the page.",
};

/**
 * Reads a page, and shows the percentages that precede it.
 * @param {Response} response
 */
async function read(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read()) {
    text += piece.value;
    const percent = /<!--(\d+)%-->$/.exec(text)?.[1];
    if (percent) document.querySelector("#bar")?.setAttribute("value", percent);
  }
  return new DOMParser().parseFromString(text, "text/html");
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLInputElement} file
 * @param {HTMLElement} stage
 */
function enhance(form, file, stage) {
  const firstStage = document.cloneNode(true);
  /** @param {boolean} busy */
  const setBusy = (busy) => {
    stage.hidden = file.disabled = busy;
    document.querySelector("#working")?.toggleAttribute("hidden", !busy);
    document.querySelector("#bar")?.removeAttribute("value");
  };
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const body = new FormData(form, event.submitter);
    const step = String(body.get("step"));
    document.querySelector("#activity")?.replaceChildren(ACTIVITIES[step] ?? "Reading the file");
    showInterruption("");
    setBusy(true);
    const response = await fetch(form.action, { method: "POST", body }).catch(() => undefined);
    const page = response && (await read(response).catch(() => undefined));
    setBusy(false);
    // An ordinary request leads to the page that unlocks the session.
    if (response?.status === 401) return form.submit();
    if (page && adopt(page, "#stage") && adopt(page, "#steps")) return stage.focus();
    const advice = step === "import" ? "Check the list of sources; it is safe to import again." : "Choose the file again.";
    showInterruption(page?.querySelector("[role=alert]")?.textContent ?? `The portal did not answer, or the file has changed. ${advice}`);
  });
  file.addEventListener("change", () => {
    // The source name and columns of one file must not carry over to another.
    const page = firstStage.cloneNode(true);
    if (page instanceof Document) for (const part of ["#stage", "#steps"]) adopt(page, part);
    if (file.validity.valid) form.requestSubmit();
  });
}

const [file, stage] = [document.querySelector("#file"), document.querySelector("#stage")];
if (file instanceof HTMLInputElement && file.form && stage instanceof HTMLElement) enhance(file.form, file, stage);
