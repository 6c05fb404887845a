// The same tests for each runner. SCENARIO chooses a group.
const assert = require("node:assert/strict");
const { writeFileSync } = require("node:fs");

/**
 * @param {typeof import("chroniktest").startCluster} startCluster
 * @returns {[string, () => Promise<void>, number][]} each test with its timeout
 */
module.exports = (startCluster) => {
  /** @type {Record<string, Record<string, () => Promise<void>>>} */
  const groups = {
    passing: {
      async operations() {
        const cluster = await startCluster({ nodes: 3, settings: { "auto.create.topics.enable": false }, onDisk: true });
        assert.equal(cluster.bootstrap, cluster.brokers.join());
        assert.equal((await (await fetch(`${cluster.registry}/subjects`)).text()).trim(), "[]");
        await cluster.createTopic("orders", 2);
        const first = await cluster.leader("orders", 1);
        await cluster.partition(first);
        while ((await cluster.leader("orders", 1)) === first);
        await cluster.heal();
        await Promise.all([cluster.kill(1, 2), assert.rejects(cluster.kill(7), /7/), cluster.restart(1, 2)]);
        assert.notEqual((await cluster.warnings()).length, 0);
        await cluster[Symbol.asyncDispose]();
        await assert.rejects(cluster.heal(), /closed/);
      },
      async "unknown options"() {
        await assert.rejects(startCluster(JSON.parse('{"node": 3, "on_disk": true}')), /node, on_disk/);
        await assert.rejects(startCluster(JSON.parse("3")), /an object/);
      },
      async twenty() {
        const clusters = await Promise.all(Array.from({ length: 20 }, () => startCluster({ nodes: 3 })));
        await Promise.all(clusters.map((cluster) => cluster.createTopic("orders")));
        assert.equal(new Set(clusters.flatMap((cluster) => cluster.brokers)).size, 60);
        await Promise.all(clusters.map((cluster) => cluster.close()));
      },
      async "an open cluster lets the runner end"() {
        assert.equal((await startCluster()).brokers.length, 1);
      },
    },
    failing: {
      async start() {
        await startCluster({ settings: { "num.partitions": "many" } });
      },
      async passes() {
        const cluster = await startCluster({ nodes: 3 });
        await cluster.kill(1);
        await cluster.close();
      },
      async closed() {
        const cluster = await startCluster({ nodes: 3 });
        await cluster.kill(2);
        await cluster.close();
        assert.fail("on purpose");
      },
      async open() {
        await (await startCluster({ nodes: 3 })).kill(3);
        assert.fail("on purpose");
      },
    },
    waiting: {
      async "times out"() {
        const cluster = await startCluster();
        await cluster.heal();
        await cluster.leader("typo");
      },
      async next() {
        const cluster = await startCluster();
        await cluster.createTopic("orders");
        assert.fail(`the next test has node ${await cluster.leader("orders")}`);
      },
    },
    hanging: {
      async hangs() {
        await startCluster({ nodes: 3, onDisk: true });
        writeFileSync(process.env.PID_FILE ?? "", `${process.pid}\n`);
        await new Promise(() => setInterval(() => {}, 1000));
      },
    },
  };
  const tests = Object.entries(groups[process.env.SCENARIO ?? ""] ?? {});
  return tests.map(([name, run]) => [name, run, name === "times out" ? 5000 : 300_000]);
};
