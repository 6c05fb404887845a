import { Notice } from "../ui";
import { outage } from "./connection";
import { ago, time } from "./format";
import { useSession } from "./session";
import { useStore } from "./store";

export function OutageBanner() {
  const { node } = useSession();
  const current = useStore(outage);
  if (!current) return null;
  return (
    <div class="outage">
      <Notice tone="bad">
        <strong>Node {node}, which serves this console, does not answer.</strong> The data below is from {time(current.lastAnswerAt)}
        {/* Hidden from screen readers, which would announce every second. */}
        <span aria-hidden="true"> ({ago(current.lastAnswerAt)})</span>. The console keeps trying. You can also open it on another node.
      </Notice>
    </div>
  );
}
