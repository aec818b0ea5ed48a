// Starts playgrounds and portals as real processes.

import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const debug = fileURLToPath(new URL("../../target/debug", import.meta.url));
export const program = resolve(process.env.PORTCULLIS_BIN ?? debug, "portcullis");

const running = new Set();
process.on("exit", () => running.forEach((child) => child.kill()));

/** Runs a server until `stop()`, which gives its exit code. Resolves with the JSON that it prints when it is ready. */
export async function serve(...args) {
  const child = spawn(program, [...args.map(String), "--output", "json"], { stdio: ["ignore", "pipe", "pipe"] });
  running.add(child);
  let errors = "";
  child.stderr.on("data", (text) => (errors += text));
  const closed = new Promise((done) => child.on("close", done)).finally(() => running.delete(child));
  const line = await new Promise((done, fail) => {
    createInterface(child.stdout).once("line", done);
    child.on("error", fail);
    closed.then((code) => fail(new Error(`portcullis ${args[0]} exited with ${code}: ${errors}`)));
  });
  const stop = () => {
    child.kill();
    return closed;
  };
  return { ...JSON.parse(line), pid: child.pid, stop, errors: () => errors };
}

/** One value, or an array if the command printed several lines. */
function parse(output) {
  const values = output.split("\n").filter(Boolean).map((line) => JSON.parse(line));
  return values.length > 1 ? values : values[0];
}

/** Starts a playground in a temporary directory, which `stop()` removes. */
export async function startPlayground(flags = []) {
  const dir = mkdtempSync(join(tmpdir(), "pcb-"));
  const readyFile = join(dir, "ready.json");
  const nodes = flags.includes("--nodes") ? [] : ["--nodes", process.env.NODES ?? "3"];
  const start = () => serve("playground", "--data-dir", dir, "--ready-file", readyFile, ...nodes, ...flags);
  let playground = await start();
  const portals = [];
  return {
    dir,
    /** The ready file as it is now; a restarted node has a new pid. */
    get ready() {
      return JSON.parse(readFileSync(readyFile, "utf8"));
    },
    /** What the playground wrote to stderr. */
    errors: () => playground.errors(),
    async cli(...args) {
      const options = { env: { ...process.env, PORTCULLIS_CONTEXT: playground.context }, maxBuffer: 64 << 20 };
      return parse((await promisify(execFile)(program, ["--output", "json", ...args.map(String)], options)).stdout);
    },
    /** A separate portal with the same cookie key and sample users. */
    async portal(...more) {
      const listen = more.includes("--listen") ? [] : ["--listen", "127.0.0.1:0"];
      const portal = await serve("portal", "--playground", dir, ...listen, ...more);
      portals.push(portal);
      return portal;
    },
    async restart() {
      await playground.stop();
      playground = await start();
    },
    async stop() {
      await Promise.all([...portals, playground].map((it) => it.stop()));
      rmSync(dir, { recursive: true, force: true });
    },
  };
}
