package telemetry

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// The numbers of the fields that are read, from OpenTelemetry's metrics.proto and common.proto.
const (
	dataResourceMetrics = 1 // MetricsData

	resourceMetricsResource, resourceMetricsScopes = 1, 2
	resourceAttributes                             = 1
	scopeMetrics                                   = 2

	metricName, metricGauge, metricSum                         = 1, 5, 7
	metricHistogram, metricExponentialHistogram, metricSummary = 9, 10, 11

	numbersPoints, numbersTemporality, numbersMonotonic = 1, 2, 3 // Gauge and Sum
	temporalityDelta                                    = 1

	pointDouble, pointInt, pointAttributes, pointFlags = 4, 6, 7, 8
	flagNoValue                                        = 1

	attributeKey, attributeValue          = 1, 2
	anyString, anyBool, anyInt, anyDouble = 1, 2, 3, 4
)

var errMalformed = errors.New("the metrics are not in OTLP's format")

// point is one value of a push.
type point struct {
	Labels
	value float64
	// sum is set for a value that holds until it changes. delta means that it is to be added to the earlier ones.
	sum, delta bool
}

// pushed is the content of a push. Decoding takes time in proportion to the bytes, and memory for clientSeriesMax
// points at most.
type pushed struct {
	wanted func(name string) bool
	points []point
	origin Origin
	// metrics counts the calls of wanted. overLimit and unusable count the values that were left out.
	metrics, overLimit, unusable int
}

// metricsMax bounds the metrics of a push that are looked at, since each is compared with the subscribed prefixes.
const metricsMax = 10 * clientSeriesMax

// field is a field of a Protobuf message: bytes if it has a length, and a number otherwise.
type field struct {
	id     int
	bytes  []byte
	number uint64
}

// eachField calls f for the fields of a message. It refuses groups, which OTLP does not use, so nothing recurses.
func eachField(message []byte, f func(field) error) error {
	for len(message) > 0 {
		id, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return errMalformed
		}
		next := field{id: int(id)}
		message = message[n:]
		switch kind {
		case protowire.VarintType:
			next.number, n = protowire.ConsumeVarint(message)
		case protowire.Fixed64Type:
			next.number, n = protowire.ConsumeFixed64(message)
		case protowire.Fixed32Type:
			_, n = protowire.ConsumeFixed32(message)
		case protowire.BytesType:
			next.bytes, n = protowire.ConsumeBytes(message)
		default:
			n = -1
		}
		if n < 0 {
			return errMalformed
		}
		message = message[n:]
		if err := f(next); err != nil {
			return err
		}
	}
	return nil
}

// each calls f for the values of a repeated field.
func each(message []byte, id int, f func([]byte) error) error {
	return eachField(message, func(next field) error {
		if next.id != id {
			return nil
		}
		return f(next.bytes)
	})
}

// decode reads a MetricsData, and keeps the gauges and sums whose names are wanted.
func decode(data []byte, wanted func(name string) bool) (*pushed, error) {
	p := &pushed{wanted: wanted}
	return p, each(data, dataResourceMetrics, func(resourceMetrics []byte) error {
		return eachField(resourceMetrics, func(f field) error {
			switch f.id {
			case resourceMetricsResource:
				return each(f.bytes, resourceAttributes, p.readOrigin)
			case resourceMetricsScopes:
				return each(f.bytes, scopeMetrics, p.readMetric)
			}
			return nil
		})
	})
}

func (p *pushed) readOrigin(attribute []byte) error {
	key, value, err := readAttribute(attribute)
	switch key {
	case "group_id":
		p.origin.Group = value
	case "transactional_id":
		p.origin.TransactionalID = value
	case "client_rack":
		p.origin.Rack = value
	}
	return err
}

func (p *pushed) readMetric(metric []byte) error {
	var name []byte
	var data field
	err := eachField(metric, func(f field) error {
		switch f.id {
		case metricName:
			name = f.bytes
		case metricGauge, metricSum, metricHistogram, metricExponentialHistogram, metricSummary:
			data = f
		}
		return nil
	})
	p.metrics++
	switch {
	case err != nil:
		return err
	case p.metrics > metricsMax:
		p.overLimit++
	case !p.wanted(string(name)):
	case len(name) == 0 || data.id != metricGauge && data.id != metricSum:
		p.unusable++
	default:
		return p.readNumbers(point{Name: label(string(name)), sum: data.id == metricSum}, data.bytes)
	}
	return nil
}

// readNumbers reads a Gauge or a Sum. like has what its points have in common.
func (p *pushed) readNumbers(like point, numbers []byte) error {
	err := eachField(numbers, func(f field) error {
		switch f.id {
		case numbersTemporality:
			like.delta = like.sum && f.number == temporalityDelta
		case numbersMonotonic:
			like.Counter = like.sum && f.number != 0
		}
		return nil
	})
	if err != nil {
		return err
	}
	return each(numbers, numbersPoints, func(message []byte) error { return p.readPoint(like, message) })
}

func (p *pushed) readPoint(next point, message []byte) error {
	if len(p.points) == clientSeriesMax {
		p.overLimit++
		return nil
	}
	var others []string
	absent, attributes := false, 0
	next.value = math.NaN()
	err := eachField(message, func(f field) error {
		switch f.id {
		case pointDouble:
			next.value = math.Float64frombits(f.number)
		case pointInt:
			next.value = float64(int64(f.number))
		case pointFlags:
			absent = f.number&flagNoValue != 0
		case pointAttributes:
			attributes++
			if attributes <= attributesMax {
				key, value, err := readAttribute(f.bytes)
				others = next.setAttribute(key, value, others)
				return err
			}
		}
		return nil
	})
	slices.Sort(others)
	next.Attributes = strings.Join(others, ",")
	switch {
	case absent || math.IsNaN(next.value): // Java's averages are NaN while there are no samples
	case math.IsInf(next.value, 0) || next.Counter && next.value < 0:
		p.unusable++
	case attributes > attributesMax || next.bytes() > seriesBytesMax:
		p.overLimit++
	default:
		p.points = append(p.points, next)
	}
	return err
}

// setAttribute gives a well-known attribute its label. It appends any other to others.
func (l *Labels) setAttribute(key, value string, others []string) []string {
	switch key {
	case "topic":
		l.Topic = value
	case "partition":
		l.Partition = value
	case "node_id", "node.id":
		l.Node = strings.TrimPrefix(value, "node-") // as Java has it
	default:
		return append(others, key+"="+value)
	}
	return others
}

// readAttribute reads a KeyValue. The value of a list, a map or bytes is empty.
func readAttribute(attribute []byte) (key, value string, _ error) {
	err := eachField(attribute, func(f field) error {
		if f.id == attributeKey {
			key = label(string(f.bytes))
		}
		if f.id != attributeValue {
			return nil
		}
		return eachField(f.bytes, func(v field) error {
			switch v.id {
			case anyString:
				value = label(string(v.bytes))
			case anyBool:
				value = strconv.FormatBool(v.number != 0)
			case anyInt:
				value = strconv.FormatInt(int64(v.number), 10)
			case anyDouble:
				value = strconv.FormatFloat(math.Float64frombits(v.number), 'g', -1, 64)
			}
			return nil
		})
	})
	return key, value, err
}
