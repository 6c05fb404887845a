import { useCallback, useLayoutEffect, useRef, useState } from "preact/hooks";
import { generation } from "./connection";
import { type ApiError, get, refresh } from "./request";
import { type Query, queryString } from "./router";

const retryMs = 3000;

/** The last successful response with its time, and the error of the latest request if that failed. */
export type Resource<T> = { data?: T; loadedAt?: number; error?: ApiError; reload(): void };

type Outcome<T> = Omit<Resource<T>, "reload">;

function isTemporary(error?: ApiError): boolean {
  return error !== undefined && (error.status === 0 || error.status >= 500);
}

/** Polls a URL, one request at a time, while the tab is visible. */
function poll<T>(address: string, body: string | undefined, refreshMs: number | undefined, report: (outcome: Outcome<T>) => void) {
  let round = new AbortController();

  async function load(byTimer = false) {
    round.abort();
    round = new AbortController();
    const { signal } = round;
    const outcome: Outcome<T> = await (byTimer ? refresh<T>(address, signal, body) : get<T>(address, undefined, signal, body)).then(
      (data) => ({ data, loadedAt: Date.now(), error: undefined }),
      (error) => ({ error }),
    );
    if (signal.aborted) return;
    report(outcome);
    const waitMs = isTemporary(outcome.error) ? Math.min(refreshMs || retryMs, retryMs) : refreshMs;
    if (!waitMs) return;
    const again = () => load(true);
    const timer = setTimeout(() => (document.hidden ? document.addEventListener("visibilitychange", again, { signal }) : again()), waitMs);
    signal.addEventListener("abort", () => clearTimeout(timer));
  }

  load();
  return { load, stop: () => round.abort() };
}

/**
 * Fetches a path now, every refreshMs, and after each change. A null path fetches nothing. A new path or query clears the
 * data; after a new body, it stays until the answer.
 */
export function useResource<T>(path: string | null, query?: Query, refreshMs?: number, body?: string): Resource<T> {
  const address = path === null ? null : path + queryString(query);
  const [last, setLast] = useState<{ address: string | null; outcome: Outcome<T> }>({ address, outcome: {} });
  const load = useRef<(() => void) | undefined>(undefined);

  // A layout effect sends the request before the first paint, not after it.
  useLayoutEffect(() => {
    setLast((old) => (old.address === address ? old : { address, outcome: {} }));
    if (address === null) return;
    const poller = poll<T>(address, body, refreshMs, (outcome) => setLast((old) => ({ address, outcome: { ...old.outcome, ...outcome } })));
    const unsubscribe = generation.subscribe(poller.load);
    load.current = poller.load;
    return () => {
      load.current = undefined;
      unsubscribe();
      poller.stop();
    };
  }, [address, body, refreshMs]);

  const reload = useCallback(() => void load.current?.(), []);
  return { ...(last.address === address ? last.outcome : {}), reload };
}
