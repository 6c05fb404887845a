// What the modules for the three test runners share.
import { type Cluster, type Options, startCluster as start } from "./cluster.cjs";

const running = new Set<Cluster>();
// The reports of the clusters that the current test has closed, as `await using` does before the runner sees a failure.
const closed: string[] = [];

/** Starts a cluster, and returns when all nodes serve clients. A failed test shows the nodes' warnings. */
export async function startCluster(options?: Options): Promise<Cluster> {
  const cluster = await start(options);
  const { close } = cluster;
  running.add(cluster);
  cluster.close = async () => {
    // Both at once, so that closing also ends an operation behind which the report would wait.
    const [text] = await Promise.all([running.delete(cluster) ? report(cluster) : "", close()]);
    closed.push(text);
  };
  return cluster;
}

/** Shows the warnings of all clusters if the test that has just ended has failed. */
export async function afterTest(failed: boolean, show: (text: string) => void): Promise<void> {
  const reports = closed.splice(0);
  if (!failed) return;
  reports.push(...(await Promise.all([...running].map(report))));
  for (const text of reports) if (text) show(text);
}

async function report(cluster: Cluster): Promise<string> {
  const lines = await cluster.warnings().catch((error: Error) => [error.message]);
  return lines.length > 0 ? [`chronik's warnings (${cluster.bootstrap}):`, ...lines].join("\n") : "";
}
