import { href } from "../app/router";
import { Card, Time } from "../ui";
import type { Overview, State } from "./api";
import { hasLostQuorum } from "./overview";
import { NodeLink } from "./phrases";
import { sentence } from "./states";

const happenings = { controller: "became the active controller", dropout: "went down" };

export function Elections({ overview }: { overview: Overview }) {
  const { states, controller, events } = overview;
  const lost = hasLostQuorum(overview);
  const link = (state: State) => <a href={href(["partitions"], { state })}>{sentence(state, states[state].count)}</a>;
  return (
    <Card title="Elections">
      <ul class="cluster-list">
        {controller === null && <li>The voters are trying to elect an active controller.</li>}
        {lost && <li>No partition can get a leader until most voters are back.</li>}
        {!lost && states.offline.count > 0 && <li>{link("offline")}. One is elected as soon as enough in-sync replicas answer.</li>}
        {controller !== null && states.offline.count === 0 && <li>No election is in progress.</li>}
        {states.elected.count > 0 && (
          <li>
            {link("elected")}, most recently <Time ms={states.elected.last} relative />.
          </li>
        )}
        {!lost && states["not-preferred"].count > 0 && (
          <li>
            {link("not-preferred")}. Once that node is in sync, give the lead back there, or with <code>chronik cluster elect</code>.
          </li>
        )}
        {events.length > 0 && (
          <li>
            <strong>History</strong>
          </li>
        )}
        {events.map(({ kind, node, time }) => (
          <li key={`${kind} ${node} ${time}`}>
            <NodeLink id={node} /> {happenings[kind]} <Time ms={time} relative />
            {kind === "controller" && node !== controller && ", but no longer is"}.
          </li>
        ))}
      </ul>
    </Card>
  );
}
