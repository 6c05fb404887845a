// Package fetch copies the partitions of a mirror's source. It runs on every node, for the following partitions that the
// node leads, and answers the controller's questions about them (Report, Await, Ends, Finish). Package rules has the decisions.
//
// A link is one mirror's share of the node: it reads the source's metadata, and spreads the partitions over lanes. A lane
// is one connection to a source broker, with one fetch session. It fetches as a consumer that reads uncommitted records.
// It speaks the protocol itself, so that responses are read into reused buffers and appended from there.
//
// Invariants:
//
//   - Nothing is appended before the log has been compared with the source's: on the same connection, and in the same leader
//     epochs on both sides. Fetches name the source's epoch, so a new one fails them.
//   - The metadata has a batch's source epoch, and producer ids beyond the batch's, before the log has the batch.
//   - Records are saved to a file before the command that cuts them.
//
// A lane keeps nothing that the log and the metadata do not have, so a crash at any point only repeats the comparison.
//
// Goroutines: Run, and one for each link and lane. Service.mu is a leaf.
package fetch
