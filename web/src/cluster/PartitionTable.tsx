import { useMemo } from "preact/hooks";
import { useResource } from "../app/api";
import { plural } from "../app/format";
import { useQuery } from "../app/router";
import { Loaded, Table } from "../ui";
import { type Logs, type Partitions, refreshMs } from "./api";
import { partitionColumns } from "./partitionColumns";
import { Missing, NeedsDescribe } from "./phrases";
import { nameOf, parts, states } from "./states";
import { usePartitionActions } from "./usePartitionActions";

// Refreshed less often, because the list of all partitions of a large cluster takes megabytes.
const allTopicsRefreshMs = 5000;

/** Lists the partitions of one topic, or of all. The URL parameters `state`, `node` and `as` filter them. */
export function PartitionTable({ topic }: { topic?: string }) {
  const every = topic ? refreshMs : allTopicsRefreshMs;
  const placed = useResource<Partitions>("partitions", { topic }, every);
  const figures = useResource<Logs>("partitions/logs", { topic }, every);
  const logs = useMemo(() => new Map(figures.data?.logs.map((log) => [nameOf(log), log])), [figures.data]);
  const [query] = useQuery();
  const [state, node] = [query.get("state"), query.get("node")];
  const part = parts.find(({ name }) => name === query.get("as")) ?? parts[0];
  const tiered = figures.data?.logs.some((log) => log.remote) ?? false;
  const columns = partitionColumns((p) => logs.get(nameOf(p)), state, tiered).filter((column) => !topic || column.title !== "Topic");
  const actions = usePartitionActions(placed.data?.nodes ?? [], (p) => logs.get(nameOf(p))?.bytes);
  return (
    <Loaded of={placed}>
      {({ partitions, nodes }) => {
        const rows = partitions.filter(
          (p) => (!state || p.states.some((s) => s.state === state)) && (!node || part.holds(p, Number(node))),
        );
        const tools = (
          <>
            <Choice
              name="state"
              label="State"
              options={[["", "Any state"], ...Object.entries(states).map(([name, { label }]) => [name, label])]}
            />
            <Choice name="node" label="Node" options={[["", "Any node"], ...nodes.map((id) => [String(id), `Node ${id}`])]} />
            {node && <Choice name="as" label="What the node does" options={parts.map(({ name, label }) => [name, label])} />}
            <span class="hint">{plural(rows.length, "partition")}</span>
            {actions.electAll(rows)}
          </>
        );
        return (
          <>
            {!placed.error && (figures.data || figures.error) && (
              <Loaded of={figures}>{(gaps) => <Missing gaps={gaps} what="offsets and sizes" />}</Loaded>
            )}
            <Table
              id="partitions"
              label="Partitions"
              rows={rows}
              rowKey={nameOf}
              columns={[...columns, ...actions.columns]}
              filter={topic ? undefined : nameOf}
              tools={tools}
              empty={partitions.length > 0 ? "No partition matches." : "There are no partitions to show."}
            />
            {actions.dialog}
            {figures.data?.limited && <NeedsDescribe what="sizes, reassignments and the lag of followers" />}
          </>
        );
      }}
    </Loaded>
  );
}

function Choice({ name, label, options }: { name: string; label: string; options: string[][] }) {
  const [query, patch] = useQuery();
  return (
    <select
      aria-label={label}
      value={query.get(name) ?? ""}
      onChange={(event) => patch({ [name]: event.currentTarget.value || null, "partitions.page": null })}
    >
      {options.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}
