package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/model"
)

const (
	// readingMax is how long a leader reads records for one question. Askers wait for twice that.
	readingMax = 500 * time.Millisecond
	// readersMax is how many questions may read at a time. A disk that hangs would gather them for ever.
	readersMax = 64
)

// Position is where somebody reads a partition. With model.NoOffset the leader looks at no records.
type Position struct {
	Target
	Offset model.Offset
}

// Bounds are what a leader says of its log.
type Bounds struct {
	// Start and End are where the log starts, and its high watermark. Both are model.NoOffset if not
	// known, and the other fields mean nothing then.
	Start, End model.Offset
	// Unread counts the records from a Position on. Each offset that was not looked at counts as one.
	Unread int64
	// Since is the timestamp of the first of them, or model.NoTimestamp.
	Since model.Timestamp
}

func unknownBounds() Bounds { return Bounds{Start: model.NoOffset, End: model.NoOffset} }

// Bounds asks each leader once, all at the same time. It returns when ctx ends, at the latest.
//
//	request  int16 0 | for each: partition | int64 offset
//	answer   int16 0 | for each: int64 start | int64 end | int64 unread | int64 since
func (r *Relay) Bounds(ctx context.Context, readers []Position) []Bounds {
	byLeader := make(map[model.NodeID][]Position)
	for _, p := range readers {
		byLeader[p.Leader] = append(byLeader[p.Leader], p)
	}
	type answer struct {
		leader model.NodeID
		bounds []Bounds
	}
	answers := make(chan answer, len(byLeader))
	for leader, asked := range byLeader {
		go func() { answers <- answer{leader, r.boundsOfLeader(ctx, asked)} }()
	}
	told := make(map[model.NodeID][]Bounds)
	for range byLeader {
		select {
		case a := <-answers:
			told[a.leader] = a.bounds
		case <-ctx.Done():
		}
	}
	bounds := make([]Bounds, len(readers))
	for i, p := range readers {
		bounds[i] = unknownBounds()
		if rest := told[p.Leader]; len(rest) > 0 {
			bounds[i], told[p.Leader] = rest[0], rest[1:]
		}
	}
	return bounds
}

// boundsOfLeader is nil if the leader gives no whole answer.
func (r *Relay) boundsOfLeader(ctx context.Context, asked []Position) (bounds []Bounds) {
	if asked[0].Leader == r.Node {
		return r.boundsHere(asked)
	}
	answer, err := r.Ask(ctx, asked[0].Target, membership.KindBounds, codec.AppendArray(codec.Value(), asked, appendPosition))
	fields := codec.ReadValue(answer)
	for range asked {
		bounds = append(bounds, Bounds{
			Start: model.Offset(fields.Int64()), End: model.Offset(fields.Int64()), Unread: fields.Int64(), Since: model.Timestamp(fields.Int64()),
		})
	}
	if err != nil || fields.Err() != nil {
		return nil
	}
	return bounds
}

func appendPosition(w codec.Writer, p Position) codec.Writer {
	return appendTarget(w, p.Target).Int64(int64(p.Offset))
}

// HandleBounds is the other side of Bounds.
func (r *Relay) HandleBounds(body []byte) ([]byte, error) {
	fields := codec.ReadValue(body)
	asked := codec.ReadArray(fields, func(r *codec.Reader) Position { return Position{readTarget(r), model.Offset(r.Int64())} })
	if err := fields.Err(); err != nil {
		return nil, fmt.Errorf("read a request for offsets: %w", err)
	}
	answer := codec.Value()
	for _, b := range r.boundsHere(asked) {
		answer = answer.Int64(int64(b.Start)).Int64(int64(b.End)).Int64(b.Unread).Int64(int64(b.Since))
	}
	return answer, nil
}

func (r *Relay) boundsHere(asked []Position) []Bounds {
	mayRead, began := r.readers.Add(1) <= readersMax, time.Now()
	defer r.readers.Add(-1)
	bounds := make([]Bounds, len(asked))
	var s scanner
	for i, at := range asked {
		bounds[i] = unknownBounds()
		p := r.Partitions.Find(at.Topic, at.Partition)
		if p == nil {
			continue
		}
		o, err := p.Visible(model.NoLeaderEpoch)
		if err != nil {
			continue
		}
		from := min(max(at.Offset, o.Start), o.HighWatermark)
		bounds[i] = Bounds{Start: o.Start, End: o.HighWatermark, Unread: int64(o.HighWatermark - from), Since: model.NoTimestamp}
		if at.Offset >= 0 && mayRead && time.Since(began) < readingMax {
			bounds[i].Unread, bounds[i].Since = s.unread(p.Read, from, o)
		}
	}
	return bounds
}
