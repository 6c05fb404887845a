// Package scripts runs the worked examples of replication and elections, which are the files in testdata. README.md lists the
// scripts, and explains their verbs and output.
//
// A script drives one partition. Its nodes run replica.Replica, and its controller runs controller.Supervisor and the controller's
// commands, as in a broker. This package stands in for what lies between them: disks, connections, the clock and a producer. Nothing
// happens unless a verb says so, and all runs on the caller's goroutine.
//
// Some things are simpler than in a broker:
//
//   - The metadata quorum is one controller that holds no replica, and commits a command at once.
//   - Heartbeats and probes take no time, and are not printed.
//   - Only a leader asks for backing. In a broker a follower does too, so that it may serve consumers.
//   - A leader that stops serving refuses batches at once. A broker takes them for another second, but does not acknowledge them.
//   - Logs begin at offset 0, and are never trimmed or compacted.
package scripts
