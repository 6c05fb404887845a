const { test } = require("@jest/globals");
const { startCluster } = require("chroniktest/jest");

for (const [name, run] of require("./scenarios.cjs")(startCluster)) test(name, run, 300_000);
