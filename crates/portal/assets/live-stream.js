// One stream of events for all tabs, since a browser allows six connections to a host. The tab that was opened or
// shown last holds it, and passes each event on.

/** @typedef {{ token: string, count: number, unavailable: boolean }} Topic */
/** @typedef {{ state: "live" | "paused" | "ended", topics: Record<string, Topic | undefined> }} Work */

/** The portal sends an event every 25 seconds. */
const SILENCE_MS = 35_000;
/** @type {Work} */
const PAUSED = { state: "paused", topics: {} };

/**
 * @param {string} user
 * @param {string[]} topics
 * @param {(work: Work) => void} onWork
 */
export function follow(user, topics, onWork) {
  const [name, prefix] = [`live ${user}`, `topics ${user} `];
  const tabs = new BroadcastChannel(name);
  /** @type {AbortController | undefined} */
  let turn;
  let [isLeading, silence] = [false, 0];

  // Each tab holds a lock that is named after its topics, so the leading one can look them all up.
  const registered = new Promise((done) => {
    navigator.locks.request(prefix + topics.join(), { mode: "shared" }, () => new Promise(() => done(null)));
  });

  /** @param {Work} work */
  function receive(work) {
    clearTimeout(silence);
    if (work.state !== "ended") silence = setTimeout(reconnect, SILENCE_MS);
    onWork(work);
  }

  function reconnect() {
    receive(PAUSED);
    if (isLeading || !document.hidden) lead(true);
  }

  /** @param {AbortSignal} signal */
  async function stream(signal) {
    const { held = [] } = await navigator.locks.query();
    if (signal.aborted) return;
    const wanted = held.flatMap((lock) => (lock.name?.startsWith(prefix) ? lock.name.slice(prefix.length).split(",") : []));
    const events = new EventSource(`/live/events?topics=${[...new Set([...topics, ...wanted])].join()}`);
    /** @param {Work} work */
    const pass = (work) => {
      if (work.state === "ended") events.close();
      tabs.postMessage(work);
      receive(work);
    };
    events.onmessage = ({ data }) => pass(JSON.parse(data));
    events.onerror = () => pass(PAUSED);
    isLeading = true;
    await new Promise((done) => signal.addEventListener("abort", done));
    events.close();
  }

  /** @param {boolean} steal Whether to take the stream over, or to wait until its tab closes. */
  async function lead(steal) {
    turn?.abort();
    const own = (turn = new AbortController());
    isLeading = false;
    await registered;
    try {
      await navigator.locks.request(name, steal ? { steal } : { signal: own.signal }, () => stream(own.signal));
    } catch (error) {
      const wasStolen = error instanceof DOMException && error.name === "AbortError" && turn === own;
      if (wasStolen) lead(false);
    }
  }

  tabs.onmessage = ({ data }) => receive(data);
  // A browser may suspend a hidden tab without releasing its locks.
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && !isLeading) lead(true);
  });
  silence = setTimeout(reconnect, SILENCE_MS);
  lead(true);
}
