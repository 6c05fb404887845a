// Package bootstrap gets a node into a cluster, and decides which nodes may connect to it. A node with an empty
// data directory does one of three things:
//
//   - With bootstrap=true it founds a cluster of itself and its peers, unless they reject it (open.go).
//   - With controller.quorum.voters it founds one by agreement, once all voters are up and empty (found.go).
//   - Otherwise it asks its peers to admit it to their cluster (join.go).
//
// A node whose directory was Kafka's gets its initial metadata from package node/adopt/firststart (Options.Adopted).
//
// The broker calls Open, builds the network and the metadata quorum, and then calls Attach and Register. From
// then on package membership keeps the node in the cluster. AutoJoin, if enabled, replaces voters that have lost their
// data (autojoin.go).
//
// Every handshake shows whether two nodes are of one cluster (identity.go). An only voter that has started on an empty disk or an old
// copy gives way to the nodes that have the cluster's metadata (give_way.go).
//
// A node that has its cluster's id, but damaged or outdated metadata, gets a copy from the leader (repair.go). If most voters are
// lost, PlanRecovery makes a cluster of the nodes that are left (recover.go), and the others are refused from then on (era.go).
// A node that returns asks about a recovery before it takes part in the quorum (fence.go).
//
// If all nodes start, their disks may be copies from different moments. They compare their metadata first, and go on with the newest
// (survey.go decides, whole_start.go acts). Voters that lack an entry which any node has applied elect nobody (lacking.go). A copy at new
// addresses never dials the original (addresses.go).
//
// A node that meets a release that is too old stops, unless its metadata is migrated (older_releases.go).
//
// # Founding by agreement
//
// The invariant (ADR 22): while one disk remains of a cluster that has served, no other cluster of the same voters
// serves. It holds because:
//
//   - The initial image names each voter's data directory. It is made at a moment at which all of them were
//     empty (initialImage).
//   - A directory accepts at most one initial image, one that names it, and does so for good (checkInitialImage).
//   - A node without an initial image has no vote, and a majority of the voters decides. So of two initial images
//     that name the same directory, at most one ever has a majority.
//
// # Goroutines and locks
//
// Open waits for its goroutines. Those of Register end when it returns, and a ping of a duplicate node id ends within
// a second. A check for a recovery ends within seconds, and holds contacts.turn. All other locks are leaves.
//
// The package must not import anything of internal/node. It logs as "broker".
package bootstrap
