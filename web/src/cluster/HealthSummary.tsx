import { Fragment } from "preact";
import { href } from "../app/router";
import { Icon, Text } from "../ui";
import type { Finding, Overview, State, Tally } from "./api";
import { hasLostQuorum } from "./overview";
import { SinceWhen } from "./phrases";
import { sentence } from "./states";

const headlines = {
  healthy: { tone: "good", text: "The cluster is healthy." },
  unknown: { tone: "warn", text: "No fault was found, but not everything could be checked." },
  withheld: { tone: "neutral", text: "No fault was found in what you may see." },
  degraded: { tone: "warn", text: "The cluster works, but needs attention." },
  unavailable: { tone: "bad", text: "The cluster refuses some requests." },
  frozen: { tone: "bad", text: "The quorum is lost, so the metadata cannot change." },
  stopped: { tone: "bad", text: "Producing and consuming have stopped." },
  stale: { tone: "warn", text: "The state of the cluster is unknown." },
} as const;

function headlineOf(overview: Overview): keyof typeof headlines {
  const { status, states, partitions, limited, hidden_topics, lacks_only_rights } = overview;
  if (partitions > 0 && states.offline.count === partitions && !limited && hidden_topics === 0) return "stopped";
  if (hasLostQuorum(overview)) return "frozen";
  return lacks_only_rights ? "withheld" : status;
}

/** `stale` means that the last refresh has failed, so "healthy" may no longer be true. */
export function HealthSummary({ overview, stale }: { overview: Overview; stale: boolean }) {
  const { status, findings, failed_checks, limited, withheld } = overview;
  const { tone, text } = headlines[stale ? "stale" : headlineOf(overview)];
  return (
    <section class={`notice cluster-health tone-${tone}`} aria-label="Health">
      <Icon name={tone} />
      <div>
        <h2 aria-live="polite">{text}</h2>
        {stale && <p>This page shows the last answer. Every other node has a console too.</p>}
        {!stale && status === "healthy" && (
          <p>
            Every node is up, and no partition is out of sync. <a href={href(["doctor"])}>The doctor</a> also looks for risks.
          </p>
        )}
        <Findings findings={findings} overview={overview} />
        {failed_checks.map((gap) => (
          <p key={gap} class="hint">
            Not checked: <Text value={gap} />
          </p>
        ))}
        {!limited && overview.nodes.some((node) => node.state === "up" && !node.machine) && <p>Not all disks could be checked.</p>}
        {withheld && <p class="hint">Not checked, for lack of rights: {withheld}.</p>}
      </div>
    </section>
  );
}

/** The partitions' state that an effect is about. */
const stateOf: Partial<Record<string, State>> = {
  partitions_offline: "offline",
  under_min_isr: "under-min-isr",
  isr_in_one_rack: "under-min-isr",
  replicas_stalled: "stalled",
  under_replicated: "out-of-sync",
};

const keyOf = ({ kind, state, what, advice }: Finding) => `${kind} ${state} ${what} ${advice}`;

/** Leaves out the findings that another one in the list explains or repeats. */
function causesAmong(findings: Finding[]): Finding[] {
  const causes = findings.filter(({ caused_by }) => !findings.some((other) => other.kind === caused_by && !other.caused_by));
  return causes.filter((finding, i) => causes.findIndex((other) => keyOf(other) === keyOf(finding)) === i);
}

export function Findings({ findings, overview }: { findings: Finding[]; overview: Overview }) {
  if (findings.length === 0) return null;
  return (
    <ul class="cluster-list">
      {causesAmong(findings).map((finding) => (
        <Cause key={keyOf(finding)} finding={finding} overview={overview} />
      ))}
    </ul>
  );
}

function Cause({ finding, overview }: { finding: Finding; overview: Overview }) {
  const { state, node, what, since, advice, error, commands, effects, if_gone } = finding;
  return (
    <li>
      <a href={state ? href(["partitions"], { state }) : href(node === null ? ["nodes"] : ["nodes", node])}>
        <strong>{state ? sentence(state, overview.states[state].count) : what}</strong>
      </a>
      {state && <Topics state={state} tally={overview.states[state]} />}
      {since && (state && overview.states[state].count > 1 ? ", the first " : ", ")}
      <SinceWhen since={since} age />
      {effects && (
        <ul class="cluster-effects">
          {effects.map(({ kind, what }) => {
            const text = <Text value={what} />;
            return <li key={what}>{stateOf[kind] ? <a href={href(["partitions"], { state: stateOf[kind] })}>{text}</a> : text}</li>;
          })}
        </ul>
      )}
      <div>{advice.split("`").map((part, i) => (i % 2 ? <code key={part}>{part}</code> : part))}</div>
      {commands.map((command) => (
        <div key={command}>
          <code>
            <Text value={command} />
          </code>
        </div>
      ))}
      <IfGone node={node} command={if_gone} />
      {error && (
        <div class="hint">
          <Text value={error} />
        </div>
      )}
    </li>
  );
}

export function IfGone({ node, command }: { node?: number | null; command?: string }) {
  if (!command) return null;
  return (
    <div class="hint">
      Only if node {node} is gone for good: <code>{command}</code>
    </div>
  );
}

function Topics({ state, tally }: { state: State; tally: Tally }) {
  return (
    <>
      {tally.topics.map((topic, i) => (
        <Fragment key={topic}>
          {i === 0 ? " in " : ", "}
          <a href={href(["partitions"], { state, topic })}>
            <Text value={topic} />
          </a>
        </Fragment>
      ))}
      {tally.more_topics && " and more"}
    </>
  );
}
