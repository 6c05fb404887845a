// The client of `chronik-server dev --test`.
/// <reference lib="esnext.disposable" preserve="true" />
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";

export interface Options {
  /** The number of nodes, from 1 to 9. The default is 1. */
  nodes?: number;
  /** Broker settings for all nodes, such as `num.partitions`. */
  settings?: Record<string, string | number | boolean>;
  /** Keeps the data in a temporary directory instead of in memory. */
  onDisk?: boolean;
}

/**
 * A running cluster. It ends, and removes its data, with `close`, `await using` or this process,
 * which it does not keep alive. An operation waits for at most a minute.
 */
export interface Cluster extends AsyncDisposable {
  /** The value for `bootstrap.servers`. */
  readonly bootstrap: string;
  /** Each node's host:port, in the order of their ids, which start at 1. */
  readonly brokers: string[];
  /** The URL of the schema registry. */
  readonly registry: string;
  /** Creates a topic with a replica on each node, but at most three. The default is one partition. */
  createTopic(topic: string, partitions?: number): Promise<void>;
  /** Returns the id of a partition's leader, and waits while no running node leads it. The default is partition 0. */
  leader(topic: string, partition?: number): Promise<number>;
  /** Ends nodes at once, as kill -9 does. */
  kill(...nodes: number[]): Promise<void>;
  /** Starts nodes on the data and ports that they had. Restart together those that a majority needs. */
  restart(...nodes: number[]): Promise<void>;
  /** Cuts the network between these nodes and all others. Clients still reach both sides. */
  partition(...nodes: number[]): Promise<void>;
  /** Ends a partition of the network. */
  heal(): Promise<void>;
  /** Returns the warnings and errors that the nodes have logged since the last call. */
  warnings(): Promise<string[]>;
  /** Stops the cluster, and waits until its data is removed. */
  close(): Promise<void>;
}

/** Starts a cluster, and returns when all nodes serve clients. */
export async function startCluster(options: Options = {}): Promise<Cluster> {
  if (typeof options !== "object") throw new TypeError("the options are an object, such as { nodes: 3 }");
  const { nodes = 1, settings = {}, onDisk = false, ...others } = options;
  const unknown = Object.keys(others).join(", ");
  if (unknown) throw new TypeError(`unknown options: ${unknown}; use nodes, settings or onDisk`);
  const flags = Object.entries(settings).flatMap(([name, value]) => ["-o", `${name}=${value}`]);
  const server = new Server([`--nodes=${nodes}`, ...flags, ...(onDisk ? ["--on-disk"] : [])]);
  const cluster: Cluster = {
    ...(await server.answer<Pick<Cluster, "bootstrap" | "brokers" | "registry">>()),
    createTopic: async (topic, partitions = 1) => void (await server.ask({ op: "create-topic", topic, partitions })),
    leader: async (topic, partition = 0) => (await server.ask<{ leader: number }>({ op: "leader", topic, partition })).leader,
    kill: async (...nodes) => void (await server.ask({ op: "kill", nodes })),
    restart: async (...nodes) => void (await server.ask({ op: "restart", nodes })),
    partition: async (...nodes) => void (await server.ask({ op: "partition", nodes })),
    heal: async () => void (await server.ask({ op: "heal" })),
    warnings: async () => (await server.ask<{ warnings: string[] }>({ op: "warnings" })).warnings,
    close: () => server.close(),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
  return cluster;
}

/** The server's process, which answers requests in their order. */
class Server {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #waiting: { resolve(line: string): void; reject(error: Error): void }[] = [];
  readonly #exit: Promise<void>;
  #ended: Error | undefined;

  constructor(flags: string[]) {
    // Detached, the server outlives a kill of our process group, and can remove its data.
    this.#child = spawn(program(), ["dev", "--test", ...flags], { detached: true, windowsHide: true });
    let message = "";
    this.#child.on("error", (error) => (message += error.message));
    this.#child.stderr.setEncoding("utf8").on("data", (text) => (message = (message + text).slice(0, 65536)));
    this.#child.stdin.on("error", () => {}); // If the server has ended, its output says why.
    createInterface(this.#child.stdout).on("line", (line) => {
      this.#waiting.shift()?.resolve(line);
      this.#holdProcess();
    });
    this.#exit = new Promise((resolve) => {
      this.#child.on("close", (status, signal) => {
        this.#ended ??= new Error(`chronik-server ended with status ${status ?? signal}\n${message}`.trim());
        for (const { reject } of this.#waiting.splice(0)) reject(this.#ended);
        resolve();
      });
    });
  }

  async ask<T>(request: object): Promise<T> {
    if (this.#ended) throw this.#ended;
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    return await this.answer<T>();
  }

  async answer<T>(): Promise<T> {
    const line = await new Promise<string>((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#holdProcess();
    });
    const answer: T & { error?: string } = JSON.parse(line);
    if (answer.error !== undefined) throw new Error(answer.error);
    return answer;
  }

  close(): Promise<void> {
    this.#ended ??= new Error("the cluster is closed");
    this.#child.stdin.end();
    this.#holdProcess();
    return this.#exit;
  }

  /** Keeps this process alive only while it waits for the server. */
  #holdProcess(): void {
    const waits = this.#waiting.length > 0 || this.#ended !== undefined;
    for (const handle of [this.#child, ...(this.#child.stdio as unknown as Socket[])]) handle[waits ? "ref" : "unref"]();
  }
}

/** Finds the server. npm checks the platform too, but node_modules may have been copied into a container. */
function program(): string {
  const root = join(__dirname, "..");
  const { os, cpu }: { os: string[]; cpu: string[] } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const [built, here] = [`${os}-${cpu}`, `${process.platform}-${process.arch}`];
  if (built !== here) throw new Error(`this package of chroniktest is for ${built}: install the one for ${here}`);
  return join(root, "bin", process.platform === "win32" ? "chronik-server.exe" : "chronik-server");
}
