package broker

import (
	"math"
	"runtime/debug"
)

// producerUserBytesMax returns producer.state.max.bytes.per.user. Its default follows the memory, or GOMEMLIMIT if that is lower.
func (b *Broker) producerUserBytesMax() int64 {
	const share, least, ifUnknown = 8, 32 << 20, 1 << 30
	if set := b.config.Storage.ProducerUserBytesMax; set >= 0 {
		return set
	}
	memory := debug.SetMemoryLimit(-1) // only reads it
	if available := b.config.Memory.AvailableBytes; available > 0 {
		memory = min(memory, available)
	}
	if memory == math.MaxInt64 {
		return ifUnknown
	}
	return max(memory/share, least)
}
