// Package lifecycle decides the life of a replica on one node: whether its log is created, opened, soft-deleted, undeleted, deleted,
// set aside or refilled, and when it is reported as lost or stays offline. It is pure. Package partition gathers the Facts from the
// disk and the metadata image, and carries out the Plan; the simulator does the same with its own disks.
//
// A plan depends on no earlier plan. So after a crash at any point the node gathers the facts again, and goes on.
//
// # Invariants
//
// The tests check these for every combination of facts (ADR 39):
//
//   - A log is deleted only if this process has seen the metadata take it away. Any other log that nobody needs is set aside, or left.
//   - A damaged log is set aside only while another replica leads, in an epoch in which this one was never counted. It loses its
//     normal epoch first.
//   - A replica that an election would trust never begins empty after it has acknowledged records, unless an operator has given
//     them up or they belong to an earlier copy of the topic.
//   - A log that lacks its end, or cannot be opened, does not serve while an election would trust it.
//   - Carrying out a plan leads to facts whose plan changes nothing on the disk.
package lifecycle
