package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/validate"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// uncountedWorkBytes is how much the check of a batch may take without a reservation. So little is done within a moment.
	uncountedWorkBytes = 512 << 10
	// searchBytes is reserved for a search by time, which reads a batch. It bounds how many searches a user has under way.
	searchBytes = 4 << 20
	// repeatsKeptMax is the longest list of a request in which an item may be repeated.
	repeatsKeptMax = 16
)

// IsAdministrator reports whether a client is a super user, or may alter the cluster. Without ACLs nobody is. The server
// calls it, as a callback in server.Limits.
func (h *Handler) IsAdministrator(conn *server.ConnInfo) bool {
	c := h.newCall(&server.Request{Conn: conn})
	return c.aclsEnforced && c.hasRight(acl.Alter, acl.Cluster, acl.ClusterName)
}

// decodedBytes returns the memory of a request in flight whose decoding costs so much. Produce and Fetch keep a state and a
// result for each partition that they name.
func decodedBytes(key int16, cost int) int {
	const perPartition = 6
	if key == kmsg.Produce.Int16() || key == kmsg.Fetch.Int16() {
		return perPartition * cost
	}
	return cost
}

// workBytes returns the memory that decompression takes while a produced batch is checked and appended.
func workBytes(batch record.Batch, values *settings.TopicValues) int64 {
	codec := batch.Attributes().Codec()
	limits := validate.LimitsOf(values)
	switch {
	case codec == record.CodecNone:
		return 0
	case values.Validation.Enabled(), values.CompressionType != "producer" && values.CompressionType != codec.String():
		return batch.WholeBytes(limits)
	}
	return batch.StreamBytes(limits)
}

// reserveWork waits for memory to read into a batch, and returns the function that releases it.
func (c call) reserveWork(ctx context.Context, bytes int64) (release func(), err error) {
	memory := c.WorkMemory()
	if err := memory.Reserve(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { memory.Release(bytes) }, nil
}

// dropRepeats removes repeated items from a request that describes them, unless it is short. A small request could otherwise
// ask for a large group so many times that the response fills the memory before its size is known.
func dropRepeats(kreq kmsg.Request) {
	switch r := kreq.(type) {
	case *kmsg.DescribeGroupsRequest:
		r.Groups = withoutRepeats(r.Groups, func(id string) (string, bool) { return id, true })
	case *kmsg.DescribeTransactionsRequest:
		r.TransactionalIDs = withoutRepeats(r.TransactionalIDs, func(id string) (string, bool) { return id, true })
	case *kmsg.OffsetFetchRequest:
		r.Groups = withoutRepeats(r.Groups, func(g kmsg.OffsetFetchRequestGroup) (string, bool) { return g.Group, g.Topics == nil })
	}
}

// withoutRepeats keeps the first item of each name. Items for which name returns false all stay.
func withoutRepeats[T any](items []T, name func(T) (string, bool)) []T {
	if len(items) <= repeatsKeptMax {
		return items
	}
	seen := make(map[string]bool)
	return slices.DeleteFunc(items, func(item T) bool {
		key, ok := name(item)
		isRepeat := ok && seen[key]
		seen[key] = seen[key] || ok
		return isRepeat
	})
}
