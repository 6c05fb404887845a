// chroniktest for node:test. Importing it adds a hook to the test file.
import { afterEach } from "node:test";
import { afterTest } from "./watch.cjs";

export type { Cluster, Options } from "./cluster.cjs";
export { startCluster } from "./watch.cjs";

afterEach((test) => afterTest("passed" in test && !test.passed, (text) => test.diagnostic(text)));
