import { useResource } from "../app/api";
import { count, duration } from "../app/format";
import { useQuery } from "../app/router";
import { Card, Chart, Columns, Loaded } from "../ui";
import { refreshMs, type Sample } from "./api";
import { lagMs } from "./cells";

const periodsMinutes = [15, 60, 360];

export function LagCharts({ name }: { name: string }) {
  const trend = useResource<Sample[]>("group/trend", { group: name }, refreshMs);
  const [query, patch] = useQuery();
  const minutes = periodsMinutes.find((period) => String(period) === query.get("minutes")) ?? 60;
  const newest = trend.data?.at(-1)?.time ?? 0;
  const samples = trend.data?.filter((sample) => sample.time >= newest - minutes * 60_000) ?? [];
  const times = samples.map((sample) => sample.time);
  const period = (
    <select aria-label="Period" value={minutes} onChange={(e) => patch({ minutes: e.currentTarget.value })}>
      {periodsMinutes.map((m) => (
        <option key={m} value={m}>
          Last {duration(m * 60_000)}
        </option>
      ))}
    </select>
  );
  return (
    <Card title="Lag over time" actions={period}>
      <Loaded of={{ ...trend, data: samples }}>
        {() => (
          <Columns>
            <Chart
              label="Lag in records"
              times={times}
              format={count}
              series={[{ label: "Records", values: samples.map((s) => s.lag_records) }]}
            />
            <Chart
              label="Lag in time"
              times={times}
              format={duration}
              series={[{ label: "Age of the oldest", values: samples.map(lagMs) }]}
            />
          </Columns>
        )}
      </Loaded>
      <p class="hint">
        The coordinator measures at each scrape of its metrics, and for six hours after somebody has looked. A gap means that the lag was
        not measured. The lines start again when the coordinator changes or restarts.
      </p>
    </Card>
  );
}
