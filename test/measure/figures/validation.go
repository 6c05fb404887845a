package figures

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

// orderSchemas describe the same record, of about 230 bytes in Avro and Protobuf.
var orderSchemas = map[schema.Format]string{
	schema.Avro: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":["null","string"]},
		{"name":"customer","type":{"type":"record","name":"Customer","fields":[
			{"name":"name","type":"string"},{"name":"email","type":"string"}]}},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[
			{"name":"sku","type":"string"},{"name":"count","type":"int"},{"name":"price","type":"double"}]}}}]}`,
	schema.Protobuf: `syntax = "proto3";
		message Order { int64 id = 1; string note = 2; Customer customer = 3; repeated Item items = 4; }
		message Customer { string name = 1; string email = 2; }
		message Item { string sku = 1; int32 count = 2; double price = 3; }`,
	schema.JSON: `{"type":"object","required":["id","customer"],"properties":{"id":{"type":"integer"},"note":{"type":"string"},
		"customer":{"type":"object","properties":{"name":{"type":"string"},"email":{"type":"string"}}},
		"items":{"type":"array","items":{"type":"object","properties":{
			"sku":{"type":"string"},"count":{"type":"integer"},"price":{"type":"number"}}}}}}`,
}

const (
	// distinctOrders are produced again and again. They are more than a batch holds, so that it compresses as real ones do.
	distinctOrders = 1 << 14
	// tickSeconds is the unit of process.Ticks.
	tickSeconds = 0.01
)

func order() []byte {
	item := func() string {
		return fmt.Sprintf(`{"sku":"SKU-%08x","count":%d,"price":%d.95}`, rand.Uint32(), 1+rand.N(9), rand.N(500))
	}
	return fmt.Appendf(nil, `{"id":%d,"note":"Leave it with the neighbour at number %d, or at the back door",
		"customer":{"name":"Zoë %x","email":"%x@example.com"},"items":[%s,%s,%s,%s]}`,
		rand.Int32(), rand.N(200), rand.Uint64(), rand.Uint64(), item(), item(), item(), item())
}

// validation measures what value.schema.validation costs. Each run writes the same records to a topic without it, and to
// topics with it, and reads them back.
func validation(ctx context.Context, o options) (all []series, err error) {
	for _, load := range []validationLoad{
		{schema.Avro, "none", kgo.NoCompression()}, {schema.Avro, "lz4", kgo.Lz4Compression()},
		{schema.Protobuf, "none", kgo.NoCompression()}, {schema.JSON, "none", kgo.NoCompression()},
	} {
		name := fmt.Sprintf("%s, compression %s: ", load.format, load.codecName)
		figures := []series{
			{what: name + "unchecked", unit: "MB/s", note: "franz-go, acks=-1, one partition"},
			{what: name + "id", unit: "%", note: "of that throughput"},
			{what: name + "payload", unit: "%", note: "of that throughput"},
			{what: name + "payload", unit: "MB/s", note: "for each core, by the node's additional CPU time"},
		}
		for range o.runs {
			if err := withRegistry(ctx, o, func(s *server, address string) error {
				return load.compare(ctx, s, address, o.validated, figures)
			}); err != nil {
				return nil, err
			}
		}
		all = append(all, figures...)
	}
	return all, nil
}

type validationLoad struct {
	format    schema.Format
	codecName string
	codec     kgo.CompressionCodec
}

// cost is what a topic's records took.
type cost struct{ megabytes, seconds, cpuSeconds float64 }

func (l validationLoad) compare(ctx context.Context, s *server, address string, count int, figures []series) error {
	c, err := s.dialHTTP(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	costs := map[string]cost{}
	// The levels take turns, so that a slow second of the machine does not fall on one of them.
	const turns = 4
	for turn := range turns {
		for _, level := range []string{"none", "id", "payload"} {
			name := fmt.Sprint(level, turn)
			values, err := l.encode(ctx, c.do, name+"-value")
			if err != nil {
				return err
			}
			one, err := l.produce(ctx, s, name, level, values, count/turns)
			if err != nil {
				return fmt.Errorf("%s with value.schema.validation=%s: %w", l.format, level, err)
			}
			sum := costs[level]
			costs[level] = cost{sum.megabytes + one.megabytes, sum.seconds + one.seconds, sum.cpuSeconds + one.cpuSeconds}
		}
	}
	none, id, payload := costs["none"], costs["id"], costs["payload"]
	figures[0].add(none.megabytes / none.seconds)
	figures[1].add(100 * none.seconds / id.seconds)
	figures[2].add(100 * none.seconds / payload.seconds)
	figures[3].add(payload.megabytes / max(payload.cpuSeconds-none.cpuSeconds, tickSeconds))
	return nil
}

func (l validationLoad) encode(ctx context.Context, t rest.Transport, subject string) ([][]byte, error) {
	asked := rest.Schema{Type: l.format, Text: orderSchemas[l.format]}
	if _, err := rest.Call[rest.Schema](ctx, t, "POST", rest.SubjectPath(subject)+"/versions", asked); err != nil {
		return nil, err
	}
	encoder, err := serde.New(t).Encoder(ctx, serde.Choice{Subject: subject})
	values := make([][]byte, distinctOrders)
	for i := 0; i < len(values) && err == nil; i++ {
		values[i], err = encoder.Append(nil, order())
	}
	return values, err
}

func (l validationLoad) produce(ctx context.Context, s *server, topic, level string, values [][]byte, count int) (c cost, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(l.codec),
		kgo.MaxBufferedRecords(50_000))
	if err != nil {
		return c, err
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, 1, 1, map[string]*string{"value.schema.validation": &level}, topic); err != nil {
		return c, err
	}
	if err := cl.ProduceSync(ctx, &kgo.Record{Value: values[0]}).FirstErr(); err != nil { // connects, and gets a producer id
		return c, err
	}
	before, err := process.Ticks(s.pid())
	if err != nil {
		return c, err
	}
	began, records := time.Now(), make([]kgo.Record, count)
	promise := kgo.AbortingFirstErrPromise(cl)
	for i := 1; i < count; i++ {
		records[i].Value = values[i%len(values)]
		c.megabytes += float64(len(records[i].Value)) / 1e6
		cl.Produce(ctx, &records[i], promise.Promise())
	}
	if err := promise.Err(); err != nil {
		return c, err
	}
	c.seconds = time.Since(began).Seconds()
	after, err := process.Ticks(s.pid())
	c.cpuSeconds = (after - before) * tickSeconds
	if err != nil {
		return c, err
	}
	return c, readBack(ctx, cl, topic, values, count)
}

func readBack(ctx context.Context, cl *kgo.Client, topic string, values [][]byte, count int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cl.AddConsumeTopics(topic)
	for read := 0; read < count; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("after %d of %d records: %w", read, count, err)
		}
		for r := range fetches.RecordsAll() {
			if !bytes.Equal(r.Value, values[read%len(values)]) {
				return fmt.Errorf("record %d is not what was written", read)
			}
			read++
		}
	}
	return nil
}
