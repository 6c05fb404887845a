package broker

import (
	"context"
	"encoding/json"
	"math"
	"runtime/debug"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/retry"
)

// A node that is short of room for producers reports each change, with roomPause between two reports. It repeats the report after
// roomRefresh, and the others forget it after roomExpiry.
const (
	roomPause   = 50 * time.Millisecond
	roomRefresh = 5 * time.Second
	roomExpiry  = 3 * roomRefresh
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
	return b.sharesOfOneUser() * max(memory/share, least)
}

// replicasOf returns the nodes of a partition, or nil if it does not exist.
func (b *Broker) replicasOf(tp model.TopicPartition) []model.NodeID {
	t := b.Image().Topics.ByName(tp.Topic)
	if t == nil || tp.Partition < 0 || int(tp.Partition) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[tp.Partition].Replicas
}

// reportProducerRoom tells the other nodes how much room for producers this one has, while it is short of it.
func (b *clustered) reportProducerRoom(ctx context.Context) error {
	var refresh <-chan time.Time
	for retry.Sleep(ctx, roomPause) == nil {
		select {
		case <-b.producers.RoomChanged():
		case <-refresh:
			b.producers.ExpireSoon() // the others may be refusing producers for this node's sake
		case <-ctx.Done():
			return nil
		}
		nodes := b.Image().Brokers.WithoutControllers()
		room := b.producers.RoomForLeaders(nodes.Len())
		body, err := json.Marshal(room)
		if err != nil {
			return err
		}
		for node := range nodes.All() {
			if node.ID != b.config.NodeID {
				b.network.Send(node.ID, membership.KindProducerRoom, body)
			}
		}
		refresh = nil
		if room != nil {
			refresh = time.After(roomRefresh)
		}
	}
	return nil
}

// handleProducerRoom serves membership.KindProducerRoom.
func (b *clustered) handleProducerRoom(from model.NodeID, body []byte) error {
	var room *producers.Room
	if err := json.Unmarshal(body, &room); err != nil {
		return err
	}
	b.producers.SetRoomOf(from, room, time.Now().Add(roomExpiry))
	return nil
}
