const { test } = require("@jest/globals");
const { startCluster } = require("chroniktest/jest");

for (const [name, run, timeout] of require("./scenarios.cjs")(startCluster)) test(name, run, timeout);
