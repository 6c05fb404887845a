/// <reference lib="esnext.disposable" preserve="true" />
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
export declare function startCluster(options?: Options): Promise<Cluster>;
