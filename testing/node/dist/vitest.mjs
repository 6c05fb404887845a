// chroniktest for Vitest. Importing it adds a hook to the test file.
import { afterEach } from "vitest";
import { afterTest } from "./watch.cjs";
export { startCluster } from "./watch.cjs";
afterEach(({ task }) => afterTest(task.result?.state === "fail", console.error));
