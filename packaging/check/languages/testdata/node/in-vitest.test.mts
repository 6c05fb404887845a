import { startCluster } from "chroniktest/vitest";
import { test } from "vitest";
import scenarios from "./scenarios.cjs";

for (const [name, run, timeout] of scenarios(startCluster)) test(name, run, timeout);
