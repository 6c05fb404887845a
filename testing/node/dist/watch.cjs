"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.startCluster = startCluster;
exports.afterTest = afterTest;
// What the modules for the three test runners share.
const cluster_cjs_1 = require("./cluster.cjs");
const running = new Set();
// The reports of the clusters that the current test has closed, as `await using` does before the runner sees a failure.
const closed = [];
/** Starts a cluster, and returns when all nodes serve clients. A failed test shows the nodes' warnings. */
async function startCluster(options) {
    const cluster = await (0, cluster_cjs_1.startCluster)(options);
    const { close } = cluster;
    running.add(cluster);
    cluster.close = async () => {
        // Both at once, so that closing also ends an operation behind which the report would wait.
        const [text] = await Promise.all([running.delete(cluster) ? report(cluster) : "", close()]);
        closed.push(text);
    };
    return cluster;
}
/** Shows the warnings of all clusters if the test that has just ended has failed. */
async function afterTest(failed, show) {
    const reports = closed.splice(0);
    if (!failed)
        return;
    reports.push(...(await Promise.all([...running].map(report))));
    for (const text of reports)
        if (text)
            show(text);
}
async function report(cluster) {
    const lines = await cluster.warnings().catch((error) => [error.message]);
    return lines.length > 0 ? [`chronik's warnings (${cluster.bootstrap}):`, ...lines].join("\n") : "";
}
