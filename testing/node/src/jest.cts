// chroniktest for Jest. Importing it adds a hook to the test file.
import { afterEach } from "@jest/globals";
import { afterTest } from "./watch.cjs";

export type { Cluster, Options } from "./cluster.cjs";
export { startCluster } from "./watch.cjs";

// Jest tells a hook nothing about its test, so this reads the runner's state. Without that, every test shows the warnings.
afterEach(() => {
  const key = Object.getOwnPropertySymbols(globalThis).find((symbol) => symbol.description === "JEST_STATE_SYMBOL");
  const state: { currentlyRunningTest?: { errors: unknown[] } } | undefined = key && Reflect.get(globalThis, key);
  return afterTest(state?.currentlyRunningTest?.errors.length !== 0, console.error);
});
