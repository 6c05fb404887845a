package testclient

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shownMax is how many of the last values a failed read shows.
const shownMax = 10

// Read consumes n records from what the client's options name, such as kgo.ConsumeTopics. If the last fetch has more, it returns
// these too, so that a comparison notices records that should not be there.
func (c *Client) Read(n int) []*kgo.Record {
	c.t.Helper()
	var records []*kgo.Record
	c.ReadUntil(func() bool { return len(records) >= n }, func(r *kgo.Record) { records = append(records, r) })
	return records
}

// ReadValues is Read, and returns the records' values.
func (c *Client) ReadValues(n int) []string {
	c.t.Helper()
	return Values(c.Read(n))
}

// ReadSorted is ReadValues in sorted order. It is for several partitions, whose records arrive in no fixed order.
func (c *Client) ReadSorted(n int) []string {
	c.t.Helper()
	values := c.ReadValues(n)
	slices.Sort(values)
	return values
}

// ReadThrough consumes records until isLast is true for one. Like Read, it also returns the rest of the last fetch.
func (c *Client) ReadThrough(isLast func(*kgo.Record) bool) []*kgo.Record {
	c.t.Helper()
	var records []*kgo.Record
	done := false
	c.ReadUntil(func() bool { return done }, func(r *kgo.Record) {
		records = append(records, r)
		done = done || isLast(r)
	})
	return records
}

// ReadUntil passes each record to visit until done is true, which it asks before each fetch.
func (c *Client) ReadUntil(done func() bool, visit func(*kgo.Record)) {
	c.t.Helper()
	ctx, cancel := c.context()
	defer cancel()
	var last []*kgo.Record
	for count := 0; !done(); {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("after %d records, the last of which are %.40q: %v", count, Values(last), err)
		}
		records := fetches.Records()
		for _, r := range records {
			visit(r)
		}
		count += len(records)
		last = slices.Concat(last, records)
		last = last[max(0, len(last)-shownMax):]
	}
}

// Values returns the values of records.
func Values(records []*kgo.Record) []string {
	var values []string
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return values
}
