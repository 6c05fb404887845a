// Package registry serves the API of Confluent's Schema Registry on every node. The state and its rules are in
// coordinator/registry, on the leader of that package's topic.
//
//	Serve ─▶ route ─▶ the leader, by a peer request if it is another node ─▶ rights ─▶ the state
//	      ◀─ quota ◀─ audit ◀─ confirmation that it still leads ◀───────────────────────┘
//
// Answers are linearizable. A committed write proves that its node was the leader, and what an id or a GUID stands for
// never changes. Every other answer, refusals included, is sent only once the metadata quorum has confirmed the image
// that it was made with: that the node leads, and which ACLs there are. Until the topic exists, each node answers as an
// empty registry, confirmed in the same way. While a node hears no controller, it is enough that the topic's partition still serves.
//
// A request is repeated through a change of leader, except for a DELETE that may have been carried out. If the leader cannot be
// reached directly, another node passes requests on (detour).
//
// The package starts no goroutines.
package registry
