const { test } = require("node:test");
const { startCluster } = require("chroniktest/node-test");

for (const [name, run] of require("./scenarios.cjs")(startCluster)) test(name, run);
