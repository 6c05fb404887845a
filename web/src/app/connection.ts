import { Store } from "./store";

const probeTimeoutMs = 4000;
const probeIntervalMs = 1000;

/** Set while the node that serves the console does not answer. */
export const outage = new Store<{ lastAnswerAt: number } | null>(null);

export type KnownNode = { id: number; host: string; up: boolean };

/** The cluster's nodes as a page last showed them. It is empty until one has. */
export const knownNodes = new Store<KnownNode[]>([]);

/** Incremented each time the node asks for a login. */
export const loginDemands = new Store(0);

/** Incremented when everything on screen must be reloaded: after a change, and after an outage. */
export const generation = new Store(0);

let lastAnswerAt = Date.now();
let probing = false;

export function reloadAll() {
  generation.set(generation.value + 1);
}

/** Distinguishes the node's responses from those of a proxy that cannot reach it: the node's errors are JSON. */
export function isFromNode(response: Response): boolean {
  return response.status < 500 || (response.headers.get("Content-Type") ?? "").includes("json");
}

export function noteAnswer() {
  lastAnswerAt = Date.now();
  if (!outage.value) return;
  outage.set(null);
  reloadAll();
}

function nodeAnswers(): Promise<boolean> {
  const options = { method: "HEAD", cache: "no-store", signal: AbortSignal.timeout(probeTimeoutMs) } as const;
  return fetch("console/icon.svg", options).then(isFromNode, () => false);
}

/** Finds out whether a failed or slow request means an outage, and if so, waits for its end. */
export async function probe() {
  if (probing) return;
  probing = true;
  while (!(await nodeAnswers())) {
    outage.set({ lastAnswerAt });
    await new Promise((resolve) => setTimeout(resolve, probeIntervalMs));
  }
  probing = false;
  noteAnswer();
}
