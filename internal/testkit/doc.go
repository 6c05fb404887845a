// Package testkit is the folder for test infrastructure. Released programs import only embedded and inprocess.
//
//   - sim drives the pure state machines of whole clusters in one event loop, with virtual time and faults. A seed
//     determines the whole run (docs/internals/simulator.md). sim/mistakes plants bugs to show that tests find them.
//   - explore visits every state that three replicas can reach within bounds.
//   - scripts runs the worked examples of replication and elections, step by step.
//   - inprocess connects nodes in memory, and kills them. The model test builds on it.
//   - embedded is the cluster for the tests of applications, behind the package chroniktest and "chronik-server dev --test".
//   - kafkadir writes the directories of a stopped Kafka, for the tests of their adoption.
//   - observer checks that clients get only answers that Kafka can give, in the model test and in the fault tests.
//   - modeltest runs whole nodes in virtual time, and compares each replica with a model (docs/internals/model-test.md).
//   - monthtest runs three nodes for 30 virtual days, and looks for leaks and early expiry (docs/internals/month-test.md).
//   - brokertest runs real brokers, in the test's process or as processes.
//   - virtual runs real brokers in virtual time, with disks and network in memory, for tests that wait for their timers.
//   - testclient is the client that the nodes of both return. It creates topics, writes and reads.
//   - archtest checks the rules of the source tree, such as the order of these folders.
//   - require ends a test on an error, and polls for a condition.
//   - logtest captures log output.
//   - lazygc makes tests that allocate much collect garbage less often.
//
// The package itself has no code.
package testkit
