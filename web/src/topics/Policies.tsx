import { useResource } from "../app/api";
import { count } from "../app/format";
import { Amount, Badge, Card, Loaded, Table, Text } from "../ui";

type Violation = { rule: string; value: string };
type Policy = { prefix: string; rules: Record<string, string>; partitions: number; violations?: Violation[] };
type Row = { policy: Policy; rule: string; bound: string };

const refreshMs = 15_000;

/** Shows one value, or those that a rule allows, in the unit of the setting that the rule bounds. */
function Values({ rule, text }: { rule: string; text: string }) {
  const name = rule.slice(0, rule.lastIndexOf("."));
  return <>{(text || "empty").split(",").map((value, i) => [i > 0 && ", ", <Amount key={value} name={name} value={value} exact />])}</>;
}

function State({ policy, rule }: Row) {
  const violation = policy.violations?.find((v) => v.rule === rule);
  if (violation)
    return (
      <>
        <Badge tone="warn">Violated</Badge> The topic has <Values rule={rule} text={violation.value} />
      </>
    );
  return <>{rule === "partitions.total.max" ? `${count(policy.partitions)} in use` : "Kept"}</>;
}

/** The rules that bound a topic. It shows nothing if there are none, or if the user may not see them. */
export function Policies({ topic }: { topic: string }) {
  const found = useResource<{ policies: Policy[] }>("topics/policies", { topic }, refreshMs);
  if (!found.error && !found.data?.policies.length) return null;
  return (
    <Card title="Policies">
      <p class="muted">
        A change that violates one of these rules, or makes a violation worse, is refused. <code>chronik policy</code> changes them.
      </p>
      <Loaded of={found}>
        {({ policies }) => (
          <Table<Row>
            id="policies"
            stacked
            label="Policies"
            rows={policies.flatMap((policy) => Object.entries(policy.rules).map(([rule, bound]) => ({ policy, rule, bound })))}
            rowKey={(row) => `${row.policy.prefix} ${row.rule}`}
            empty="There are no rules."
            columns={[
              { title: "Prefix", cell: (row) => <Text value={row.policy.prefix} />, sort: (row) => row.policy.prefix, minor: true },
              { title: "Rule", cell: (row) => <code>{row.rule}</code>, sort: (row) => row.rule },
              { title: "Bound", cell: (row) => <Values rule={row.rule} text={row.bound} /> },
              { title: "State", cell: (row) => <State {...row} /> },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
