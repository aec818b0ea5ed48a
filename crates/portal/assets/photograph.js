// Makes a chosen image small enough to store, and puts it into a hidden field of its form.

const SIDE_MAX = 1600;
const SIDE_MIN = 200;
const QUALITIES = [0.9, 0.8, 0.7];
/** What a node accepts. */
const PIXELS_MAX = 50_000_000;
const FILE_BYTES_MAX = 100_000_000;
/** How JPEG and PNG files begin in base64. */
const SIGNATURES = { "image/jpeg": "/9j/", "image/png": "iVBORw0KGg" };
/** The same for JP2 and a raw codestream. Few browsers decode them, but a node does. */
const JPEG_2000 = ["AAAADGpQ", "/0//U"];
const UNREADABLE = "This file cannot be read as an image. Choose a JPEG or PNG file, or a smaller JPEG 2000 file.";

/** @param {string} base64 */
const isJpeg2000 = (base64) => JPEG_2000.some((start) => base64.startsWith(start));

/** @param {string} base64 */
const mediaType = (base64) => Object.entries(SIGNATURES).find(([, start]) => base64.startsWith(start))?.[0];

/** @param {string} url A data URL. */
const contentOf = (url) => url.slice(url.indexOf(",") + 1);

/**
 * @param {Blob} file
 * @returns {Promise<string>} Its bytes in base64.
 */
function read(file) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(contentOf(String(reader.result)));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });
}

/**
 * The largest JPEG of an image that fits, in base64.
 * @param {ImageBitmap} image
 * @param {number} bytesMax
 */
function shrink(image, bytesMax) {
  const canvas = document.createElement("canvas");
  const longest = Math.max(image.width, image.height);
  for (let side = SIDE_MAX; side >= SIDE_MIN; side *= 0.75) {
    const scale = Math.min(1, side / longest);
    canvas.width = Math.max(1, Math.round(image.width * scale));
    canvas.height = Math.max(1, Math.round(image.height * scale));
    const context = canvas.getContext("2d");
    if (!context) break;
    // JPEG would make transparent parts black.
    context.fillStyle = "#fff";
    context.fillRect(0, 0, canvas.width, canvas.height);
    context.imageSmoothingQuality = "high";
    context.drawImage(image, 0, 0, canvas.width, canvas.height);
    for (const quality of QUALITIES) {
      const content = contentOf(canvas.toDataURL("image/jpeg", quality));
      if (mediaType(content) && content.length * 0.75 <= bytesMax) return content;
    }
  }
  throw new Error("the image cannot be encoded");
}

/**
 * A file as it will be stored, in base64. One that fits stays unchanged, because it may be evidence.
 * @param {File} file
 * @param {number} bytesMax
 */
export async function prepare(file, bytesMax) {
  if (file.size <= bytesMax && isJpeg2000(await read(file.slice(0, 6)))) return read(file);
  // A camera stores the orientation beside the pixels, and the canvas would drop it.
  const image = await createImageBitmap(file, { imageOrientation: "from-image" });
  try {
    const original = file.size <= bytesMax && image.width * image.height <= PIXELS_MAX ? await read(file) : "";
    return mediaType(original) ? original : shrink(image, bytesMax);
  } finally {
    image.close();
  }
}

/** @param {HTMLElement} field */
function enhance(field) {
  const [chooser, hidden] = field.querySelectorAll("input");
  const [form, image, problem] = [chooser.form, field.querySelector("img"), field.querySelector("[aria-live]")];
  if (!form || !image || !problem) return;
  /** @type {Promise<boolean> | undefined} Resolves to whether the newest file could be read. */
  let pending;
  let choices = 0;

  /** @param {string} content */
  const keep = (content) => {
    const type = isJpeg2000(content) ? "image/jp2" : mediaType(content);
    image.alt = isJpeg2000(content) ? "The chosen image: JPEG 2000, shown once it is saved" : "The chosen image";
    hidden.value = type ? content : "";
    if (type) image.src = `data:${type};base64,${content}`;
    image.parentElement?.toggleAttribute("hidden", !type);
    chooser.required = "required" in field.dataset && !type;
  };
  /** @param {string} text */
  const report = (text) => {
    field.querySelector(".field .usa-error-message")?.remove();
    problem.textContent = text;
    chooser.setAttribute("aria-invalid", String(text !== ""));
  };
  /** @param {File} file */
  const take = async (file) => {
    const choice = ++choices;
    const isTooLarge = file.size > FILE_BYTES_MAX;
    const content = await (isTooLarge ? "" : prepare(file, Number(field.dataset.bytesMax)).catch(() => ""));
    if (choice !== choices) return false;
    pending = undefined;
    keep(content);
    report(content ? "" : isTooLarge ? "This file is larger than 100 MB. Choose a smaller one." : UNREADABLE);
    if (!content) chooser.value = "";
    return content !== "";
  };

  // Only the hidden field is sent.
  chooser.removeAttribute("name");
  keep(hidden.value);
  chooser.addEventListener("change", () => {
    const file = chooser.files?.[0];
    if (file) pending = take(file);
  });
  field.querySelector("button")?.addEventListener("click", () => {
    choices++;
    pending = undefined;
    chooser.value = "";
    keep("");
    chooser.focus();
  });
  form.addEventListener("submit", (event) => {
    if (!pending) return;
    event.preventDefault();
    void pending.then((isRead) => (isRead ? form.requestSubmit(event.submitter) : chooser.focus()));
  });
}

for (const field of document.querySelectorAll(".photo-field")) {
  if (field instanceof HTMLElement) enhance(field);
}
