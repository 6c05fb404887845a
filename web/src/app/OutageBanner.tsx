import { Notice, Text } from "../ui";
import { type KnownNode, knownNodes, outage } from "./connection";
import { ago, time } from "./format";
import { useSession } from "./session";
import { useStore } from "./store";

/** Names a node without a link: the page knows its host, but not the address of its console. */
function nameOf({ id, host, up }: KnownNode): string {
  return `node ${id}${host && ` on ${host}`}${up ? "" : " (was not up)"}`;
}

export function OutageBanner() {
  const { node } = useSession();
  const current = useStore(outage);
  const known = useStore(knownNodes);
  const others = known.filter(({ id }) => id !== node);
  if (!current) return null;
  return (
    <div class="outage">
      <Notice tone="bad">
        <strong>Node {node}, which serves this console, does not answer.</strong> It last answered at {time(current.lastAnswerAt)}
        {/* Hidden from screen readers, which would announce every second. */}
        <span aria-hidden="true"> ({ago(current.lastAnswerAt)})</span>, and nothing on this page is newer. The console keeps trying.
        {known.length === 0 && " If the cluster has other nodes, open the console at the admin.addr of one of them."}
        {others.length > 0 && (
          <>
            {" "}
            You can also open it at the admin.addr of another node: <Text value={others.map(nameOf).join(", ")} />.
          </>
        )}
      </Notice>
    </div>
  );
}
