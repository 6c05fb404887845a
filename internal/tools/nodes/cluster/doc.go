// Package cluster runs chronik or Apache Kafka nodes as processes on this machine. Tests and benchmarks start real nodes
// with this package: it builds the command lines and Kafka's configuration, starts, kills, pauses and stops nodes, and
// queries each node's view of the metadata (View).
//
// Chronik, OneChronik, Kafka and OneKafka prepare a cluster on free ports, in a temporary directory. Without error handling:
//
//	c, err := cluster.Chronik("bin/chronik-server")
//	defer c.Close(false)
//	err = c.Start(ctx, c.IDs()...)
//	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
//	err = c.Node(2).Kill()
//	err = c.Start(ctx, 2) // with the same ports and data
//
// For another size, or other addresses, directories or settings, describe each node by a Spec:
//
//	specs, err := cluster.NewSpecs(5, dir)
//	specs[0].Settings = []string{"broker.rack=a"}
//	n := cluster.ChronikNode("bin/chronik-server", specs[0])
//	err = n.Start()
//	defer n.Kill()
//
// ProgramNode and Cluster.AddProgram take a literal command line, for tests of the command line itself. Package brokertest
// ties nodes to a testing.T.
//
// A Cluster and its nodes are not safe for concurrent use. A View and the result of Node.Process are. Each process has a
// goroutine that waits for its exit.
package cluster
