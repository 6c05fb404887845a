import { useResource } from "../app/api";
import { Loaded, Page } from "../ui";
import { type Changes, refreshMs } from "./api";
import { ChangeTable } from "./ChangeTable";
import { Missing } from "./phrases";

export function ChangesPage() {
  const resource = useResource<Changes>("changes", {}, refreshMs);
  return (
    <Page title="Changes">
      <p class="hint">
        These are the last 500 changes to topics, groups, settings and access. Those of a node that is down are missing. A node forgets the
        changes that were sent to it when it stops, but its log keeps them.
      </p>
      <Loaded of={resource}>
        {(answer) => (
          <>
            <Missing gaps={answer} what="changes" />
            <ChangeTable changes={answer.changes} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
