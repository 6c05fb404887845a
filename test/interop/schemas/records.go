package schemas

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// orderTopic is a topic of orders, which checks every payload.
type orderTopic struct {
	name, format string
	// ways says how each client writes to it.
	ways map[string]string
	// sent are the orders that were acknowledged, in JSON.
	sent []string
}

// exchangeRecords has each serializer write in each way, and all deserializers read that.
func (r *registryCluster) exchangeRecords() {
	const own, given = "auto lookup auto+normalize lookup+normalize auto+header lookup+header ", "latest latest+header id id+header"
	// JavaScript has no Avro or JSON schema of its own, and derives one from the order.
	for _, t := range []*orderTopic{
		{name: "avro", format: "avro", ways: map[string]string{python: own + given, javaScript: given, java: "latest auto"}},
		{name: "protobuf", format: "protobuf", ways: map[string]string{python: own + given, javaScript: own + given}},
		{name: "json", format: "json", ways: map[string]string{python: own + given, javaScript: given}},
		{name: "derived-avro", format: "avro", ways: map[string]string{javaScript: own}},
		{name: "derived-json", format: "json", ways: map[string]string{javaScript: own}},
	} {
		if !r.Check(t.name+": a topic that checks payloads", func(c *harness.Check) { r.createsTopic(c, t.name, "TopicNameStrategy") }) {
			continue
		}
		for _, client := range []string{python, javaScript, java} {
			if t.ways[client] != "" {
				r.Check(t.name+": "+client+" writes in each way", func(c *harness.Check) { r.writesOrders(c, t, client) })
			}
		}
		if t.name == "json" {
			r.Check("json: franz-go writes", func(c *harness.Check) { r.writesWithFranz(c, t) })
		}
		if t.name == t.format {
			r.Check(t.name+": Java and librdkafka are refused a bad record, and go on", func(c *harness.Check) { r.refusesOrder(c, t) })
		}
		r.Check(t.name+": every client reads every record", func(c *harness.Check) { r.readsOrders(c, t) })
		r.Check(t.name+": chronik topic consume --decode", func(c *harness.Check) {
			out := c.Exec(harness.ChronikLine(c.ServerPath(), r.Bootstrap(), "topic", "consume", t.name, "-e", "--decode",
				"-f", `%v\n`))
			lines := strings.Split(strings.TrimSpace(out), "\n")
			c.Equal("records", len(lines), len(t.sent))
			for i, got := range lines {
				sameJSON(c, "chronik", got, t.sent[i])
			}
		})
	}
}

// createsTopic creates a topic that checks payloads.
func (r *registryCluster) createsTopic(c *harness.Check, topic, strategy string) {
	configs := map[string]*string{"value.schema.validation": new("payload"), "value.subject.name.strategy": &strategy}
	_, err := kadm.NewClient(r.kafka).CreateTopic(c.Ctx, 1, cluster.Size, configs, topic)
	c.NoError(err)
	r.AwaitFullISR(c, topic)
}

// order returns an order in JSON. No field has its default, which Protobuf would leave out.
func (t *orderTopic) order(id string) string {
	more := ""
	if t.format == "protobuf" {
		more = `,"placed":"2026-01-02T03:04:05Z","due":{"year":2026,"month":2,"day":3},"counts":{"a":1},"state":"PAID"`
	}
	return fmt.Sprintf(`{"id":%q,"net":-100,"tags":["a","b"],"customer":{"name":"Zoë","address":{"city":"Köln"}}%s}`, id, more)
}

func (r *registryCluster) writesOrders(c *harness.Check, t *orderTopic, client string) {
	for way := range strings.FieldsSeq(t.ways[client]) {
		order := t.order(client + " " + way)
		packed := r.must(c, client, "encode", t.format, t.name, way, order)
		record := unpackRecord(c, t.name, packed)
		c.Equal(way+" makes a header", record.Headers != nil, strings.Contains(way, "header"))
		if client == javaScript {
			c.NoError(r.kafka.ProduceSync(c.Ctx, record).FirstErr())
		} else {
			r.must(c, client, "send", t.name, packed)
		}
		t.sent = append(t.sent, order)
	}
}

func (r *registryCluster) writesWithFranz(c *harness.Check, t *orderTopic) {
	latest, err := r.registry.SchemaByVersion(c.Ctx, t.name+"-value", -1)
	c.NoError(err)
	order := t.order("franz-go")
	value, err := sr.Encode(json.RawMessage(order), new(sr.ConfluentHeader), latest.ID, nil, json.Marshal)
	c.NoError(err)
	c.NoError(r.kafka.ProduceSync(c.Ctx, &kgo.Record{Topic: t.name, Value: value}).FirstErr())
	t.sent = append(t.sent, order)
}

// refusesOrder spoils the field that is two references away. Both producers are idempotent, so a refusal leaves a gap in
// their sequence numbers.
func (r *registryCluster) refusesOrder(c *harness.Check, t *orderTopic) {
	order := t.order("after a refusal")
	good := r.must(c, python, "encode", t.format, t.name, "latest", order)
	bad := unpackRecord(c, t.name, good)
	switch t.format {
	case "avro":
		bad.Value = bad.Value[:len(bad.Value)-1]
	case "protobuf":
		bad.Value = bytes.Replace(bad.Value, []byte("ö"), []byte("\xff\xff"), 1)
	default:
		bad.Value = append(bad.Value[:bytes.Index(bad.Value, []byte(`"city"`))], `"city":7}}}`...)
	}
	// Python's binding of librdkafka has only the error's code.
	for client, refusal := range map[string]string{java: `InvalidRecordException.*customer\.address\.city`, python: `INVALID_RECORD`} {
		_, err := r.ask(client, "send", t.name, packRecord(bad))
		c.Matches(fmt.Sprint(err), refusal)
		r.must(c, client, "send", t.name, good)
		t.sent = append(t.sent, order)
	}
}

// consume returns the records of a topic, which must be count.
func (r *registryCluster) consume(c *harness.Check, topic string, count int) []*kgo.Record {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(r.Addrs()...), kgo.ConsumeTopics(topic))
	c.NoError(err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(c.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	var records []*kgo.Record
	for len(records) < count {
		fetches := consumer.PollFetches(ctx)
		c.NoError(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	c.Equal("records", len(records), count)
	return records
}

func (r *registryCluster) readsOrders(c *harness.Check, t *orderTopic) {
	for i, record := range r.consume(c, t.name, len(t.sent)) {
		readers := []string{python, javaScript}
		switch {
		case record.Headers != nil: // the others know only ids in the payload
		case t.format == "avro":
			readers = append(readers, java)
		case t.format == "json":
			id, payload, err := new(sr.ConfluentHeader).DecodeID(record.Value)
			c.NoError(err)
			_, err = r.registry.SchemaByID(c.Ctx, id)
			c.NoError(err)
			sameJSON(c, "franz-go", string(payload), t.sent[i])
		}
		for _, client := range readers {
			sameJSON(c, client, r.must(c, client, "decode", t.format, t.name, packRecord(record)), t.sent[i])
		}
	}
}

func sameJSON(c *harness.Check, reader, got, want string) {
	var values [2]any
	for i, text := range []string{got, want} {
		c.NoError(harness.ErrorUnless(json.Unmarshal([]byte(text), &values[i]) == nil, "%s has read no JSON: %s", reader, text))
	}
	c.Equal("what "+reader+" has read", fmt.Sprintf("%#v", values[0]), fmt.Sprintf("%#v", values[1]))
}
