package loss

import (
	"math"
	"slices"
)

// DurabilitySettings returns the topic settings that decide whether an acknowledged record survives a failure.
func DurabilitySettings() []string {
	return []string{"min.insync.replicas", "unclean.leader.election.enable", "flush.messages", "flush.ms"}
}

// SideSettings returns the topic settings that no reversal weakens: those for durability, retention and compaction.
func SideSettings() []string {
	return append(DurabilitySettings(), policySetting, "retention.ms", "retention.bytes", "delete.retention.ms",
		"min.compaction.lag.ms", "max.compaction.lag.ms", "min.cleanable.dirty.ratio", "segment.ms", "segment.bytes")
}

// Stronger reports whether the value a of a setting accepts or preserves records that b does not. Of two cleanup policies, each may.
func Stronger(name, a, b string) bool {
	switch name {
	case "unclean.leader.election.enable":
		return a == "false" && b == "true"
	case "flush.messages": // 1 and the highest value both stand for an fsync of every batch
		return max(LimitOf(a)%math.MaxInt64, 1) < max(LimitOf(b)%math.MaxInt64, 1)
	case "flush.ms": // so do 0 and the highest value
		return LimitOf(a)%math.MaxInt64 < LimitOf(b)%math.MaxInt64
	}
	return (name == "max.message.bytes" || slices.Contains(SideSettings(), name)) && KeepsLess(name, b, a)
}
