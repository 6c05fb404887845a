import type { ComponentChildren } from "preact";
import type { Resource } from "../app/api";
import { outage } from "../app/connection";
import { time } from "../app/format";
import { useStore } from "../app/store";
import { Notice } from "./status";
import { Text } from "./Text";

/** Shows a resource's data, its error, or both when a refresh has failed. */
export function Loaded<T>({ of, children }: { of: Resource<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, loadedAt } = of;
  const explainedByBanner = useStore(outage) && error?.status === 0;
  return (
    <>
      {error && !explainedByBanner && (
        <Notice tone={error.status === 403 ? "warn" : "bad"}>
          <p>
            <Text value={error.message} />
          </p>
          {loadedAt && <p>The data below is from {time(loadedAt)}.</p>}
        </Notice>
      )}
      {data === undefined && explainedByBanner && <p>This cannot be loaded until the node that serves the console answers.</p>}
      {data === undefined && !error && (
        <p class="loading" aria-busy="true">
          Loading…
        </p>
      )}
      {data !== undefined && children(data)}
    </>
  );
}
