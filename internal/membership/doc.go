// Package membership makes a node one of a cluster: it registers the broker, keeps
// its lease with heartbeats and has it leave in order (Member); it takes commands to
// whichever node decides them (Router); and where this node leads the metadata
// quorum, it watches over the others and runs elections (Office). Packages controller and
// replica make the decisions. This is the shell around them; the simulator's is
// internal/sim/duties.go.
//
//	broker                                  active controller
//	Member  ── heartbeat ─────────────────▶ Office ── Confirm ── controller.Supervisor
//	        ◀── answer: lease, fenced ─────
//	Member  ◀── question ────────────────── Office (an election)
//	        ── answer ────────────────────▶
//	Router  ── command ───────────────────▶ quorum.Submit
//	        ◀── result, index of the image ─
//
// Nodes exchange JSON: messages are small, a newer build may add fields, and a person can read
// them in a capture. Any message may be lost; the node that still needs it sends it again.
//
// # How a cluster begins
//
// Nodes that were given the same voters begin a cluster by themselves (founding.go). The
// invariant: while a disk is left of those by which a cluster has served, no other cluster of
// the same voters serves. It rests on this:
//
//   - A beginning is an image that names each voter's data directory. It is made at a moment
//     at which all of these were new (Found).
//   - A directory takes part in one beginning at most, that which names it, and for good (Takes).
//   - A node that takes part in none has no vote, and a majority of the voters decides. So of two
//     beginnings that name a directory, one at most ever has a majority.
//
// # Goroutines and locks
//
// Member.Run owns those of heartbeats, answers and proposals. Office is driven by
// its caller, and by its alarm; its lock is held for what a Supervisor does, never
// while something is waited for. Each lock here is a leaf but for the quorum's and the
// network's queues, which never block.
package membership
