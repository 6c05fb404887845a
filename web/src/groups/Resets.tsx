import { useResource } from "../app/api";
import { count } from "../app/format";
import { useQuery } from "../app/router";
import { Button, Loaded, Table, Text, Time } from "../ui";
import { type Group, type Past, refreshMs } from "./api";
import { Topics } from "./cells";
import { MoveDialog } from "./MoveDialog";

const reasons = new Map([
  ["offsets_set", "Offsets set"],
  ["offsets_deleted", "Offsets deleted"],
  ["group_deleted", "Group deleted"],
  ["topic_deleted", "Topic deleted"],
]);

/** The changes of a group's offsets that can be undone. The group itself may be deleted. */
export function Resets({ name, group }: { name: string; group?: Group }) {
  const past = useResource<Past>("group/past", { group: name }, refreshMs);
  const [query, patch] = useQuery();
  const undo = Number(query.get("undo"));
  return (
    <>
      <p class="hint">The offsets from before each reset or deletion are kept for seven days, whichever tool made the change.</p>
      <Loaded of={past}>
        {({ kept }) => (
          <Table
            id="resets"
            label="Resets"
            rows={kept}
            rowKey={(k) => k.number}
            empty="No reset or deletion is kept."
            columns={[
              { title: "Change", minor: true, cell: (k) => k.number },
              { title: "When", cell: (k) => <Time ms={k.time} /> },
              { title: "What", cell: (k) => reasons.get(k.reason) ?? k.reason },
              { title: "Client", minor: true, cell: (k) => <Text value={k.client_id || "–"} /> },
              { title: "Topics", minor: true, cell: (k) => <Topics names={k.topics} /> },
              { title: "Partitions", numeric: true, minor: true, cell: (k) => count(k.partitions) },
              {
                title: "",
                cell: (k) => (
                  <Button changes aria-label={`Undo change ${k.number}`} onClick={() => patch({ undo: String(k.number) })}>
                    Undo
                  </Button>
                ),
              },
            ]}
          />
        )}
      </Loaded>
      {undo > 0 && (
        <MoveDialog
          title={`Undo change ${undo}`}
          name={name}
          group={group}
          request={{ undo: String(undo) }}
          onClose={() => patch({ undo: null })}
        />
      )}
    </>
  );
}
