"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.startCluster = startCluster;
// The client of `chronik-server dev --test`.
/// <reference lib="esnext.disposable" preserve="true" />
const node_child_process_1 = require("node:child_process");
const node_fs_1 = require("node:fs");
const node_path_1 = require("node:path");
const node_readline_1 = require("node:readline");
/** Starts a cluster, and returns when all nodes serve clients. */
async function startCluster(options = {}) {
    if (typeof options !== "object")
        throw new TypeError("the options are an object, such as { nodes: 3 }");
    const { nodes = 1, settings = {}, onDisk = false, ...others } = options;
    const unknown = Object.keys(others).join(", ");
    if (unknown)
        throw new TypeError(`unknown options: ${unknown}; use nodes, settings or onDisk`);
    const flags = Object.entries(settings).flatMap(([name, value]) => ["-o", `${name}=${value}`]);
    const server = new Server([`--nodes=${nodes}`, ...flags, ...(onDisk ? ["--on-disk"] : [])]);
    const cluster = {
        ...(await server.answer()),
        createTopic: async (topic, partitions = 1) => void (await server.ask({ op: "create-topic", topic, partitions })),
        leader: async (topic, partition = 0) => (await server.ask({ op: "leader", topic, partition })).leader,
        kill: async (...nodes) => void (await server.ask({ op: "kill", nodes })),
        restart: async (...nodes) => void (await server.ask({ op: "restart", nodes })),
        partition: async (...nodes) => void (await server.ask({ op: "partition", nodes })),
        heal: async () => void (await server.ask({ op: "heal" })),
        warnings: async () => (await server.ask({ op: "warnings" })).warnings,
        close: () => server.close(),
        [Symbol.asyncDispose]: () => cluster.close(),
    };
    return cluster;
}
/** The server's process, which answers requests in their order. */
class Server {
    #child;
    #waiting = [];
    #exit;
    #ended;
    constructor(flags) {
        // Detached, the server outlives a kill of our process group, and can remove its data.
        this.#child = (0, node_child_process_1.spawn)(program(), ["dev", "--test", ...flags], { detached: true, windowsHide: true });
        let message = "";
        this.#child.on("error", (error) => (message += error.message));
        this.#child.stderr.setEncoding("utf8").on("data", (text) => (message = (message + text).slice(0, 65536)));
        this.#child.stdin.on("error", () => { }); // If the server has ended, its output says why.
        (0, node_readline_1.createInterface)(this.#child.stdout).on("line", (line) => {
            this.#waiting.shift()?.resolve(line);
            this.#holdProcess();
        });
        this.#exit = new Promise((resolve) => {
            this.#child.on("close", (status, signal) => {
                this.#ended ??= new Error(`chronik-server ended with status ${status ?? signal}\n${message}`.trim());
                for (const { reject } of this.#waiting.splice(0))
                    reject(this.#ended);
                resolve();
            });
        });
    }
    async ask(request) {
        if (this.#ended)
            throw this.#ended;
        this.#child.stdin.write(`${JSON.stringify(request)}\n`);
        return await this.answer();
    }
    async answer() {
        const line = await new Promise((resolve, reject) => {
            this.#waiting.push({ resolve, reject });
            this.#holdProcess();
        });
        const answer = JSON.parse(line);
        if (answer.error !== undefined)
            throw new Error(answer.error);
        return answer;
    }
    close() {
        this.#ended ??= new Error("the cluster is closed");
        this.#child.stdin.end();
        this.#holdProcess();
        return this.#exit;
    }
    /** Keeps this process alive only while it waits for the server. */
    #holdProcess() {
        const waits = this.#waiting.length > 0 || this.#ended !== undefined;
        for (const handle of [this.#child, ...this.#child.stdio])
            handle[waits ? "ref" : "unref"]();
    }
}
/** Finds the server. npm checks the platform too, but node_modules may have been copied into a container. */
function program() {
    const root = (0, node_path_1.join)(__dirname, "..");
    const { os, cpu } = JSON.parse((0, node_fs_1.readFileSync)((0, node_path_1.join)(root, "package.json"), "utf8"));
    const [built, here] = [`${os}-${cpu}`, `${process.platform}-${process.arch}`];
    if (built !== here)
        throw new Error(`this package of chroniktest is for ${built}: install the one for ${here}`);
    return (0, node_path_1.join)(root, "bin", process.platform === "win32" ? "chronik-server.exe" : "chronik-server");
}
