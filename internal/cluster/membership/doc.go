// Package membership keeps a node in its cluster. Member registers the broker, renews its lease with heartbeats
// and performs the controlled shutdown. Router forwards commands to the active controller. On the leader of the
// metadata quorum, ActiveController fences brokers and elects partition leaders. The decisions are made in packages
// controller and replica; this is the shell around them, and the simulator has its own.
//
//	broker                                   active controller
//	Member  ── heartbeat ──────────────────▶ ActiveController ── Confirm ── controller.Supervisor
//	        ◀── response: lease, fenced ────
//	Member  ── request for backing ─▶ other brokers, while that response is overdue
//	Member  ◀── election question ────────── ActiveController
//	        ── answer ─────────────────────▶
//	Router  ── command ────────────────────▶ quorum.Submit
//	        ◀── result, index of the image ─
//
// Nodes exchange JSON: messages are small, a newer release may add fields, and a person can read them in a capture.
// Any message may be lost; the node that still needs it sends it again.
//
// # Goroutines and locks
//
// Member.Run owns the goroutines for heartbeats, backing, checks of peers, election answers and ISR proposals. ActiveController runs on its
// callers' goroutines and on its timer; its lock is held while the Supervisor decides, and never during a wait. Each
// lock here is a leaf, except for the queues of the quorum and the network, which never block.
package membership
