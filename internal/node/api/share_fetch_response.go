package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// appendResponse encodes v1 and v2 like kmsg. As for Fetch, the records are not copied. A partition is left out if the
// request does not name it and it has neither records nor an error.
func (f *shareFetch) appendResponse(dst []byte) []byte {
	c := f.call
	parts := slices.DeleteFunc(f.parts, func(p share.Part) bool { return len(p.Acquired) == 0 && p.Err == nil && !f.named.has(p.Key) })
	slices.SortFunc(parts, func(a, b share.Part) int { return a.Key.Compare(b.Key) })
	var topics [][]share.Part
	for from, to := 0, 1; from < len(parts); to++ {
		if to == len(parts) || parts[to].Key.Topic != parts[from].Key.Topic {
			topics, from = append(topics, parts[from:to]), to
		}
	}

	e := fetchEncoder{flexible: true, req: c.Request}
	e.dst = wire.AppendResponseHeader(c.Grow(dst, partitionBytes*len(parts)), c.Key, c.Version, c.CorrelationID)
	e.dst = kbin.AppendInt32(e.dst, throttleMillis(c.Request))
	e.shareError(nil)
	e.dst = kbin.AppendInt32(e.dst, int32(f.visit.LockDuration.Milliseconds()))
	var leaders shareLeaders
	e.arrayLen(len(topics))
	for _, parts := range topics {
		e.dst = kbin.AppendUuid(e.dst, parts[0].Key.Topic)
		e.arrayLen(len(parts))
		for i := range parts {
			p := &parts[i]
			leader, epoch := leaders.hint(c, p.Key, p.Err, p.AckErr)
			e.sharePart(p, leader, epoch)
		}
		e.noTags()
	}
	endpoints := c.h.leaderEndpoints(c.Conn, leaders)
	e.arrayLen(len(endpoints))
	for _, l := range endpoints {
		e.endpoint(int32(l.node), l.endpoint.Host, int32(l.endpoint.Port), l.rack)
	}
	e.noTags()
	return e.dst
}

func (e *fetchEncoder) sharePart(p *share.Part, leader, epoch int32) {
	e.dst = kbin.AppendInt32(e.dst, int32(p.Key.Partition))
	e.shareError(p.Err)
	e.shareError(p.AckErr)
	e.dst = kbin.AppendInt32(e.dst, leader)
	e.dst = kbin.AppendInt32(e.dst, epoch)
	e.noTags()
	e.arrayLen(lengthOfAll(p.Records))
	for _, batches := range p.Records {
		e.req.Insert(e.dst, batches)
	}
	e.arrayLen(len(p.Acquired))
	for _, r := range p.Acquired {
		e.dst = kbin.AppendInt64(e.dst, int64(r.First))
		e.dst = kbin.AppendInt64(e.dst, int64(r.Last))
		e.dst = kbin.AppendInt16(e.dst, r.Deliveries)
		e.noTags()
	}
	e.noTags()
}

func (e *fetchEncoder) shareError(err error) {
	e.dst = kbin.AppendInt16(e.dst, wireCode(err))
	e.dst = kbin.AppendCompactNullableString(e.dst, shareMessage(err))
}

func lengthOfAll(pieces [][]byte) (n int) {
	for _, p := range pieces {
		n += len(p)
	}
	return n
}
