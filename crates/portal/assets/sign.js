// Signs a statement with the user's key file. The key stays in this page.

// What precedes the 32-byte seed in the PKCS #8 form of an Ed25519 key (RFC 8410).
const PKCS8 = [0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20];

/**
 * @param {File} file A key in the format of signed notes.
 * @param {HTMLElement} statement
 * @returns {Promise<string>} The signature as the API takes it.
 */
async function sign(file, statement) {
  const parts = /^PRIVATE\+KEY\+([^+]+)\+[0-9a-f]{8}\+(\S{44})$/.exec((await file.slice(0, 4096).text()).trim());
  if (!parts) throw new Error("This is not a signing key file.");
  if (!parts[1].endsWith(`/user/${statement.dataset.user}`)) throw new Error("This key belongs to another user.");
  const seed = Array.from(atob(parts[2]).slice(1), (letter) => letter.charCodeAt(0));
  const key = await crypto.subtle.importKey("pkcs8", new Uint8Array([...PKCS8, ...seed]), "Ed25519", false, ["sign"]);
  const signature = await crypto.subtle.sign("Ed25519", key, new TextEncoder().encode(statement.textContent ?? ""));
  const digits = Array.from(new Uint8Array(signature), (byte) => byte.toString(16).padStart(2, "0"));
  return `${statement.dataset.at}.${digits.join("")}`;
}

const [input, statement, help] = ["key", "statement", "key-help"].map((id) => document.getElementById(id));
if (input instanceof HTMLInputElement && input.form && statement && help) {
  const form = input.form;
  form.addEventListener("submit", async (event) => {
    // Without a key the node decides: older clusters accept unsigned changes from users who have none.
    const file = input.files?.[0];
    if (!file) return;
    event.preventDefault();
    try {
      form.querySelector("[name=signature]")?.setAttribute("value", await sign(file, statement));
      form.submit();
    } catch (error) {
      help.className = "usa-error-message";
      help.textContent = error instanceof Error ? error.message : String(error);
    }
  });
}
