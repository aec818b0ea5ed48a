// Usage: node kms-plugin.mjs SOCKET
// A Kubernetes KMS v2 plugin (crates/proto/kms/v2/api.proto) with a fixed key, for tests only.

import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { chmodSync, rmSync } from "node:fs";
import { createServer } from "node:http2";
import { buffer } from "node:stream/consumers";

const [KEY, KEY_ID, CIPHER] = [Buffer.alloc(32, 7), "stand-in", "aes-256-gcm"];
const [NONCE_BYTES, TAG_BYTES, FRAME_BYTES] = [12, 16, 5];

// Each takes field 1 of its request, and returns the fields of its response. All are shorter than 128 bytes.
const calls = {
  Status: () => ["v2", "ok", KEY_ID],
  Encrypt(plaintext) {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, KEY, nonce);
    return [Buffer.concat([nonce, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]), KEY_ID];
  },
  Decrypt(sealed) {
    const cipher = createDecipheriv(CIPHER, KEY, sealed.subarray(0, NONCE_BYTES)).setAuthTag(sealed.subarray(-TAG_BYTES));
    return [Buffer.concat([cipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()])];
  },
};

const field = (value, index) => Buffer.from([((index + 1) << 3) | 2, value.length, ...Buffer.from(value)]);

async function answer(request, response) {
  const [name, message] = [request.url.split("/").pop(), (await buffer(request)).subarray(FRAME_BYTES)];
  const fields = Buffer.concat(calls[name](message.subarray(2, 2 + message[1])).map(field));
  console.log(name);
  response.setHeader("content-type", "application/grpc");
  response.addTrailers({ "grpc-status": "0" });
  response.end(Buffer.from([0, 0, 0, 0, fields.length, ...fields]));
}

const socket = process.argv[2];
rmSync(socket, { force: true });
createServer(answer).listen(socket, () => chmodSync(socket, 0o666));
// Process 1 of a container has no default handler.
process.on("SIGTERM", () => process.exit());
