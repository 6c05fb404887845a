// Package harness is what the interop suites are written with. A Suite runs checks in order, and a Check runs Kafka's
// tools and kcat, waits for conditions, and fails with the output so far. A suite either uses the Broker that it is
// given, or starts an OwnCluster. All nodes are processes that internal/tools/nodes/cluster starts.
//
// The packages below this one hold what only some suites need. No package of the harness imports a suite.
package harness
