package profile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/payload"
)

// shape is a kind of load.
type shape struct {
	name, what string
	partitions int
	settings   map[string]string // of the topic
	plan       load.Plan
}

// shapes returns the available loads. Each stresses something else: many requests, bytes, records, latency, fetching,
// transactions, many partitions.
func shapes() []shape {
	callers := produce(256)
	callers.Concurrency = 128
	one := produce(256)
	small := produceAsync(100)
	consume := produce(1024)
	consume.Mode = load.Consume
	transactions := produce(100)
	transactions.Concurrency = 32
	transactions.Clients = 32
	transactions.Transactional = true
	transactions.TransactionRecords = 1
	keyed := produceAsync(1024)
	keyed.Clients = 10
	keyed.Idempotent = true
	keyed.Linger = 5 * time.Millisecond
	keyed.Keys = payload.RandomKeys(1_000_000)
	scheduled := keyed
	scheduled.Rate = 10_000
	return []shape{
		{"callers", "128 synchronous senders, records of 256 B", 3, nil, callers},
		{"large", "records of 1 KiB without waiting", 12, nil, produceAsync(1024)},
		{"small", "records of 100 B without waiting", 6, nil, small},
		{"one", "one synchronous sender, records of 256 B", 1, nil, one},
		{"consume", "records of 1 KiB are read again and again", 12, nil, consume},
		{"transactions", "32 producers with transactions of one record of 100 B", 1, nil, transactions},
		{"partitions", "ten producers, records of 1 KiB with random keys, a linger of 5 ms", 288, nil, scheduled},
		{"partitions-full", "ten producers, records of 1 KiB with random keys, a linger of 5 ms", 288, nil, keyed},
	}
}

// String describes the shape.
func (s shape) String() string {
	text := fmt.Sprintf("%s; partitions: %d", s.what, s.partitions)
	if s.plan.Rate > 0 {
		text += fmt.Sprintf("; %.0f records a second", s.plan.Rate)
	}
	if s.plan.Mode == load.EndToEnd {
		text += "; a consumer follows"
	}
	for _, name := range slices.Sorted(maps.Keys(s.settings)) {
		text += fmt.Sprintf("; %s=%s", name, s.settings[name])
	}
	return text
}

// produce returns the plan of one synchronous sender with acks=all.
func produce(bytes int) load.Plan {
	p := load.SyncPlan(bytes)
	p.Idempotent = false
	p.InFlight = 5
	p.DeliveryTimeout = 30 * time.Second
	return p
}

func produceAsync(bytes int) load.Plan {
	p := produce(bytes)
	p.Async = true
	p.Buffered = 10_000
	return p
}

func shapeNamed(name string) (shape, bool) {
	for _, s := range shapes() {
		if s.name == name {
			return s, true
		}
	}
	return shape{}, false
}

// ShapeLines describes the shapes, one per line.
func ShapeLines() string {
	var lines []string
	for _, s := range shapes() {
		lines = append(lines, fmt.Sprintf("%-15s %s", s.name, s))
	}
	return strings.Join(lines, "\n")
}
