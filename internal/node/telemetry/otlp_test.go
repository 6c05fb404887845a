package telemetry

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chronik/chronik/internal/testkit/require"
)

func nested(id protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, id, protowire.BytesType), slices.Concat(parts...))
}

func varint(id protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, id, protowire.VarintType), n)
}

func attribute(id protowire.Number, key, value string) []byte {
	return nested(id, nested(attributeKey, []byte(key)), nested(attributeValue, nested(anyString, []byte(value))))
}

// value is a point with attributes, given as keys and values in turn.
func value(v float64, attributes ...string) []byte {
	point := protowire.AppendFixed64(protowire.AppendTag(nil, pointDouble, protowire.Fixed64Type), math.Float64bits(v))
	for pair := range slices.Chunk(attributes, 2) {
		point = append(point, attribute(pointAttributes, pair[0], pair[1])...)
	}
	return nested(numbersPoints, point)
}

func metric(name string, kind protowire.Number, parts ...[]byte) []byte {
	return nested(scopeMetrics, nested(metricName, []byte(name)), nested(kind, parts...))
}

func gauge(name string, points ...[]byte) []byte { return metric(name, metricGauge, points...) }

const cumulative = 2

func counter(name string, temporality uint64, v float64) []byte {
	return metric(name, metricSum, value(v), varint(numbersTemporality, temporality), varint(numbersMonotonic, 1))
}

func payload(metrics ...[]byte) []byte {
	return nested(dataResourceMetrics, nested(resourceMetricsResource, attribute(resourceAttributes, "group_id", "g")),
		nested(resourceMetricsScopes, metrics...))
}

func everything(string) bool { return true }

func mixedPayload() []byte {
	return payload(
		gauge("lag", value(3, "topic", "t\xff\n", "z", "1", "node_id", "node-2", "a", "2"), value(math.NaN()), value(math.Inf(1))),
		counter("sent", temporalityDelta, 4), counter("negative", temporalityDelta, -1), metric("latency", metricHistogram),
		gauge("long", value(1, "a", strings.Repeat("x", 999), "b", strings.Repeat("x", 999))),
	)
}

func TestGaugesAndSumsAreKeptAndTheRestIsCounted(t *testing.T) {
	p, err := decode(mixedPayload(), everything)
	require.NoError(t, err)
	want := []point{
		{Name: "lag", Topic: "t??", Node: "2", Attributes: "a=2,z=1", value: 3},
		{Name: "sent", Counter: true, value: 4, sum: true, delta: true},
	}
	if !reflect.DeepEqual(p.points, want) || p.origin.Group != "g" || p.unusable != 3 || p.overLimit != 1 {
		t.Errorf("%+v", p)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(mixedPayload())
	f.Add(bytes.Repeat([]byte{0x0b}, 100)) // groups within groups
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := decode(data, everything)
		if err != nil {
			return
		}
		seen := make(map[Labels]bool)
		for _, s := range merge(merge(nil, p.points), p.points) {
			text := s.Name + s.Topic + s.Partition + s.Node + s.Attributes
			if seen[s.Labels] || s.Name == "" || len(text) > seriesBytesMax || !utf8.ValidString(text) || strings.ContainsAny(text, "\n\x00") {
				t.Errorf("%+v", s)
			}
			seen[s.Labels] = true
		}
		if len(seen) > clientSeriesMax {
			t.Errorf("%d series", len(seen))
		}
	})
}
