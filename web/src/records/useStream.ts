import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf, stream } from "../app/api";
import type { Query } from "../app/router";

type Status = { running: boolean; stopped?: boolean; error?: string };

/**
 * Reads a stream from the component's first render until it is stopped or the component unmounts. Each
 * start calls `begin` for its query and for the handler of its lines. Stopping closes the connection,
 * which ends the reading on the node.
 */
export function useStream<T>(path: string, body: string | undefined, begin: () => [Query, (line: T) => void]) {
  const [status, setStatus] = useState<Status>({ running: true });
  const current = useRef<AbortController>(undefined);

  async function start() {
    current.current?.abort();
    current.current = new AbortController();
    const { signal } = current.current;
    setStatus({ running: true });
    const error = await stream(path, ...begin(), signal, body).then(() => undefined, messageOf);
    if (!signal.aborted) setStatus({ running: false, error });
  }

  function stop() {
    current.current?.abort();
    setStatus({ running: false, stopped: true });
  }

  useLayoutEffect(() => {
    start();
    return () => current.current?.abort();
  }, []);

  return { ...status, start, stop };
}
