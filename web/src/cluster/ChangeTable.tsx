import { href } from "../app/router";
import { Amount, type Column, Table, Text, Time } from "../ui";
import type { Change, Fact } from "./api";
import { NodeLink } from "./phrases";

/** Returns the page of the resource that a change's first fact names. */
function pageOf({ name, value }: Fact, what: string): string | undefined {
  if (["Topic deleted", "Group deleted", "Subject deleted", "Broker unregistered"].includes(what)) return undefined;
  const tab = what === "Setting altered" ? ["settings"] : [];
  switch (name) {
    case "topic":
      return href(["topics", value, ...tab]);
    case "partition":
      return href(["topics", value.replace(/-\d+$/, ""), "partitions"]);
    case "subject":
      return href(["schemas", "subjects", value]);
    case "group":
      return href(["groups", value]);
    case "broker":
    case "node":
      return href(value === "all" ? ["settings"] : ["nodes", value, ...tab]);
    case "user":
      return href(["users"]);
    case "acl":
      return href(["acls"]);
    case "entity":
      return href(["quotas"]);
    default:
      return undefined;
  }
}

const labels = new Map([
  ["old", "from"],
  ["new", "to"],
]);

/** Shows a fact, with units for settings, policy rules and quotas. `subject` is the one whose old or new value it may be. */
function Value({ fact: { name, value }, subject }: { fact: Fact; subject?: string }) {
  if (name === "settings") {
    // The parts come in threes: other text, the name of a numeric setting, and its value.
    const parts = value.split(/(?<=^| )([a-z0-9.]+)=(-?\d+)(?= |$)/);
    return (
      <>
        {parts.map((part, i) =>
          i % 3 === 2 ? <Amount key={i} name={parts[i - 1]} value={part} /> : <Text key={i} value={i % 3 === 1 ? `${part}=` : part} />,
        )}
      </>
    );
  }
  if (!subject || !labels.has(name)) return <Text value={value} />;
  const plain = value.replace(/ \(default\)$/, "");
  return (
    <>
      <Amount name={subject.replace(/\.(min|max|allowed)$/, "")} value={plain} />
      {value.slice(plain.length)}
    </>
  );
}

function Details({ facts }: { facts: Fact[] }) {
  const subject = facts.find(({ name }) => name === "setting" || name === "quota")?.value;
  return (
    <div class="cluster-details">
      {facts.map(
        (fact) =>
          fact.value && (
            <span key={fact.name}>
              <span class="hint">{labels.get(fact.name) ?? fact.name.replaceAll("_", " ")}</span> <Value
                fact={fact}
                subject={subject}
              />{" "}
            </span>
          ),
      )}
    </div>
  );
}

function What({ change, brief }: { change: Change; brief: boolean }) {
  const [subject, ...details] = change.facts;
  const page = subject && pageOf(subject, change.what);
  const kind = subject && subject.name !== "entity" && !change.what.toLowerCase().startsWith(subject.name) && subject.name;
  const name = subject && <Text value={subject.value} />;
  return (
    <div class={`cluster-change ${brief ? "cluster-brief" : ""}`}>
      <strong>{change.what}</strong> <span class="hint">{kind}</span> {page ? <a href={page}>{name}</a> : name}{" "}
      <Details facts={details.filter((fact) => !brief || fact.name !== "id")} />
    </div>
  );
}

function Who({ change, brief }: { change: Change; brief: boolean }) {
  const { principal, client, address } = change;
  return (
    <div class={`cluster-change ${brief ? "cluster-brief" : ""}`}>
      {principal ? <Text value={principal} /> : "Anonymous"}{" "}
      <Details
        facts={[
          { name: "client", value: client },
          { name: "from", value: address },
        ]}
      />
    </div>
  );
}

function wordsOf(change: Change): string {
  return [change.what, change.principal || "Anonymous", change.client, change.address, ...change.facts.map((fact) => fact.value)].join(" ");
}

/** A table of administrative changes. `brief` leaves out the filter, and shortens long texts. */
export function ChangeTable({ changes, brief = false }: { changes: Change[]; brief?: boolean }) {
  const columns: Column<Change>[] = [
    {
      title: "When",
      cell: (change) => <Time ms={change.time} relative={brief} />,
    },
    { title: "What", cell: (change) => <What change={change} brief={brief} /> },
    { title: "Who", minor: brief, cell: (change) => <Who change={change} brief={brief} /> },
    { title: "Sent to", minor: true, cell: (change) => <NodeLink id={change.node} /> },
  ];
  return (
    <Table
      id="changes"
      stacked
      label="Changes"
      rows={changes}
      rowKey={(change) => changes.length - changes.indexOf(change)}
      columns={columns}
      filter={brief ? undefined : wordsOf}
      empty="The nodes that are running have no changes to show."
    />
  );
}
