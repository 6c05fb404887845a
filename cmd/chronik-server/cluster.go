package main

import (
	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/node/config"
)

const clusterDescription = `raft-cluster runs one node of a cluster. Each initial node lists the others in --peers,
and listens for them at --raft-addr. --bootstrap creates a new cluster if the data
directory is empty, and does nothing once there is data, so the same command line also
restarts the node. chronik-server's own flags may also come before the command.

A node with an empty data directory and without --bootstrap joins the cluster of the nodes
in --peers; one running peer is enough. It joins as a broker that is not a voter of the
metadata quorum; "chronik node" adds voters and removes nodes. If --peers lists the node
itself, that is the address which it advertises to the other nodes.

Nodes on separate machines need an address that the others can reach, such as --raft-addr
10.0.0.1:9192 with --peers "2@10.0.0.2:9192,3@10.0.0.3:9192", and so do clients (--advertised-addr).

Unless default.replication.factor is set, a topic has three replicas, or one per node in
a smaller cluster. With three replicas, any one node can fail without data loss.

The cluster port admits any node unless cluster.secret or the cluster.ssl.* files are
set. A cluster with logins or ACLs needs one of them; keep any other in a trusted
network. "chronik-server dev" runs a whole cluster on one machine.`

const clusterExamples = `  # three nodes on one machine, each in a terminal of its own
  chronik-server --node-id 1 --advertised-addr localhost --kafka-port 9092 --data-dir ./data/node1 \
    raft-cluster --raft-addr localhost:9192 --peers "2@localhost:9193,3@localhost:9194" --bootstrap
  chronik-server --node-id 2 --advertised-addr localhost --kafka-port 9093 --data-dir ./data/node2 \
    raft-cluster --raft-addr localhost:9193 --peers "1@localhost:9192,3@localhost:9194" --bootstrap
  chronik-server --node-id 3 --advertised-addr localhost --kafka-port 9094 --data-dir ./data/node3 \
    raft-cluster --raft-addr localhost:9194 --peers "1@localhost:9192,2@localhost:9193" --bootstrap

  # a fourth node joins them
  chronik-server --node-id 4 --advertised-addr localhost --kafka-port 9095 --data-dir ./data/node4 \
    raft-cluster --raft-addr localhost:9195 --peers "1@localhost:9192"`

func newClusterCommand(p process) *cobra.Command {
	c := &cobra.Command{
		Use:     "raft-cluster",
		Short:   "Run one node of a cluster",
		Long:    clusterDescription,
		Example: clusterExamples,
		Args:    noArguments,
	}
	c.Flags().SortFlags = false
	// The root's flags are defined here too, because cobra also passes a command the flags that precede its name.
	flags := config.NewClusterFlags(c.Flags())
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		return serve(cmd, flags, p)
	}
	registerCompletions(c)
	return c
}
