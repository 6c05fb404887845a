const { test } = require("node:test");
const { startCluster } = require("chroniktest/node-test");

for (const [name, run, timeout] of require("./scenarios.cjs")(startCluster)) test(name, { timeout }, run);
