import { bytes, count, duration, withUnit } from "../app/format";
import { Text } from "./Text";

type Figure = number | null | undefined;

/** Shows a size in a readable unit. The tooltip has the exact number. */
export function Bytes({ n }: { n: Figure }) {
  return <span title={n == null ? undefined : `${count(n)} bytes`}>{bytes(n)}</span>;
}

/** Shows a duration in readable units. The tooltip has the exact number. */
export function Duration({ ms }: { ms: Figure }) {
  return <span title={ms == null ? undefined : `${count(ms)} ms`}>{duration(ms)}</span>;
}

/** Shows the value of a setting or a quota in its unit. The plain value follows with `exact`, and is else in the tooltip. */
export function Amount({ name, value, exact }: { name: string; value: string; exact?: boolean }) {
  const readable = withUnit(name, value);
  if (readable === null) return <Text value={value} />;
  return (
    <span title={exact ? undefined : value}>
      <span class="nowrap">{readable}</span>
      {exact && readable.match(/^[\d.,]*/)?.[0].replaceAll(",", "") !== value && <span class="muted"> ({value})</span>}
    </span>
  );
}
