// Creates a signing key and saves it in the command line's format. Only the public key leaves this page.

/** Marks an Ed25519 key in the format of signed notes. */
const ED25519 = 1;

/** @param {Uint8Array} key */
const encoded = (key) => btoa(String.fromCharCode(ED25519, ...key));

/**
 * @param {string} name
 * @returns {Promise<{file: string, publicKey: string}>}
 */
async function createKey(name) {
  const pair = /** @type {CryptoKeyPair} */ (await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]));
  const key = new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey));
  // The PKCS #8 form ends with the seed (RFC 8410).
  const seed = new Uint8Array(await crypto.subtle.exportKey("pkcs8", pair.privateKey)).slice(16, 48);
  const digest = await crypto.subtle.digest("SHA-256", new Uint8Array([...new TextEncoder().encode(`${name}\n`), ED25519, ...key]));
  const id = new DataView(digest).getUint32(0).toString(16).padStart(8, "0");
  return { file: `PRIVATE+KEY+${name}+${id}+${encoded(seed)}\n`, publicKey: `${name}+${id}+${encoded(key)}` };
}

const [create, save, field, status] = ["create", "save", "key", "create-status"].map((id) => document.getElementById(id));
if (create instanceof HTMLButtonElement && save instanceof HTMLAnchorElement && field instanceof HTMLTextAreaElement && status) {
  create.hidden = false;
  const refusePrivateKey = () =>
    field.setCustomValidity(field.value.includes("PRIVATE+KEY+") ? "This is a private key. Paste only the public one." : "");
  field.addEventListener("input", refusePrivateKey);
  create.addEventListener("click", async () => {
    // A second key would not match the file that was saved first.
    create.disabled = true;
    try {
      const { file, publicKey } = await createKey(create.dataset.name ?? "");
      save.href = URL.createObjectURL(new Blob([file], { type: "application/octet-stream" }));
      save.hidden = false;
      save.click();
      field.value = publicKey;
      refusePrivateKey();
      field.focus();
      status.textContent = `The key is saved as ${save.download}. Check that you have the file before you continue.`;
    } catch {
      status.className = "usa-error-message";
      status.textContent = "This browser cannot create Ed25519 keys. Use a newer one, or run portcullis account signing-key.";
    }
  });
}
