import { ago } from "../app/format";
import { href } from "../app/router";
import { Notice, Time } from "../ui";
import type { Gaps, Since } from "./api";

export function NodeLink({ id }: { id: number }) {
  return (
    <a class="nowrap" href={href(["nodes", id])}>
      Node {id}
    </a>
  );
}

export function SinceWhen({ since, age }: { since: Since | null; age?: boolean }) {
  if (!since) return null;
  return (
    <span>
      since <Time ms={since.time} />
      {age && ` (${ago(since.time)})`}
      {since.or_earlier && " or earlier"}
    </span>
  );
}

/** Names the nodes that are missing from a response. */
export function Missing({ gaps, what }: { gaps: Gaps; what: string }) {
  const reasons = gaps.silent.map((id) => `node ${id} does not answer`);
  return reasons.length > 0 ? <Notice tone="warn">{`Some ${what} are missing: ${reasons.join(", ")}.`}</Notice> : null;
}

export function NeedsDescribe({ what }: { what: string }) {
  return <Notice>{`You need an ACL that allows DESCRIBE on the cluster to see ${what}.`}</Notice>;
}
