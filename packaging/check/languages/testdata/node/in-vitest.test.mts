import { startCluster } from "chroniktest/vitest";
import { test } from "vitest";
import scenarios from "./scenarios.cjs";

for (const [name, run] of scenarios(startCluster)) test(name, run, 300_000);
