// Package comparison implements chronik-bench compare: it measures Apache Kafka and chronik on one machine, with the same client.
//
// A Shape is a kind of load, and its lines are the figures that it yields. A Scenario is a group of related shapes on one Layout of
// nodes. A turn runs all scenarios of a layout on the same nodes of one system, so that JVMs stay warm:
//
//	start ─▶ for each scenario, for each shape: warm-up of the JVMs ─▶ measure ─▶ read back ─▶ save ─▶ Close
//
// The systems take turns, A B A B, and only one has processes at a time. Pausing the other would not do: its nodes would fence each
// other afterwards. Package saved keeps the measurements, and package report computes medians, ranges and ratios.
//
// System and Cluster run the processes (internal/tools/bench/nodes), and Load runs the client, so this package can be tested
// without a broker.
//
// A Driver does the warm-up and the measuring of one shape. The scenarios of test/measure use it for their loads too.
//
// During a load, one goroutine samples the nodes' resource use ten times a second. Only the measured time counts, without
// the warm-up and the reading back.
package comparison
