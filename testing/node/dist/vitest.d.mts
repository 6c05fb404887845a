export type { Cluster, Options } from "./cluster.cjs";
export { startCluster } from "./watch.cjs";
