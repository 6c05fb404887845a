package profile

import (
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
)

// shape is a load of chronik-bench compare, so that a profile explains a published figure.
type shape struct {
	name, what string
	comparison.Shape
}

// shapes returns the available loads. Each stresses something else: many requests, bytes, records, latency, fetching,
// transactions, many partitions.
func shapes() []shape {
	compared := map[string]comparison.Shape{}
	for _, scenario := range comparison.Scenarios(comparison.DefaultSizes()) {
		for _, s := range scenario.Shapes {
			s.Topic, s.WarmUp, s.Length, s.Verify, s.CountBatches = "profile", warmUp, 0, false, false
			compared[s.Short] = s
		}
	}
	const keyed = "ten producers, random keys, a linger of 5 ms"
	return []shape{
		{"callers", "128 synchronous senders", compared["callers"]},
		{"large", "one producer without waiting", compared["large"]},
		{"small", "one producer without waiting", compared["small"]},
		{"one", "one synchronous sender", compared["one"]},
		{"consume", "a consumer reads again and again", compared["read"]},
		{"transactions", "32 producers with transactions of one record", compared["transactions"]},
		{"partitions", keyed, compared["keyed"]},
		{"partitions-full", keyed, compared["keyed-full"]},
	}
}

// String describes the shape.
func (s shape) String() string {
	parts := []string{fmt.Sprintf("records of %d B, %s; partitions: %d", s.RecordBytes, s.what, s.Partitions)}
	if s.Rate > 0 {
		parts = append(parts, fmt.Sprintf("%.0f records a second", s.Rate))
	}
	if s.Consumers > 0 {
		parts = append(parts, "a consumer follows")
	}
	return strings.Join(append(parts, s.TopicConfig...), "; ")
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
