import { type Cluster, type Options } from "./cluster.cjs";
/** Starts a cluster, and returns when all nodes serve clients. A failed test shows the nodes' warnings. */
export declare function startCluster(options?: Options): Promise<Cluster>;
/** Shows the warnings of all clusters if the test that has just ended has failed. */
export declare function afterTest(failed: boolean, show: (text: string) => void): Promise<void>;
