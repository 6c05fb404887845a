package schemas

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/chronik/chronik/test/interop/harness"
)

// likeJava stands in for Confluent's Protobuf serializer for Java, which Maven Central does not have. It is franz-go, with the
// text and the indexes that the serializer's source gives.
const likeJava = "like Java"

// parcelRecord is a record of a message of shop/parcel.proto.
type parcelRecord struct {
	client, ways, message string
	// shown is what chronik prints, if that is not just the message's value.
	shown string
}

// parcelValues has a value for each message. Sent and Lost have the same payload.
func parcelValues() map[string]string {
	return map[string]string{
		"Parcel":                 `{"tags":{"a":"b"},"stops":{"1":{"city":"Köln"}}}`,
		"Parcel.Sent":            `{"sent":5}`,
		"Parcel.Lost":            `{"lost":5}`,
		"Parcel.Returned":        `{"reason":"late","sizes":{"a":"LARGE"}}`,
		"Parcel.Returned.Refund": `{"cents":5}`,
	}
}

// exchangeNested has serializers write messages that are nested below maps, for which they count different indexes.
func (r *registryCluster) exchangeNested() {
	const sentOrLost, lostOrSent = `{"sent":5,"@or":{"shop.Parcel.Lost":{"lost":5}}}`, `{"lost":5,"@or":{"shop.Parcel.Sent":{"sent":5}}}`
	check := func(topic, strategy, subject string, records ...parcelRecord) {
		r.Check(topic+": messages below a map pass, and are shown", func(c *harness.Check) {
			r.createsTopic(c, topic, strategy)
			if subject != "" {
				r.registersParcel(c, subject)
			}
			r.writesParcels(c, topic, records)
		})
	}
	// This comes first, while the text's id has no other subjects.
	check("by-record", "RecordNameStrategy", "shop.Parcel.Sent",
		parcelRecord{python, "lookup+record", "Parcel.Sent", sentOrLost},
		parcelRecord{python, "lookup+record+normalize+header", "Parcel.Sent", sentOrLost},
		parcelRecord{python, "auto+record", "Parcel.Returned.Refund", ""})
	check("by-both", "TopicRecordNameStrategy", "by-both-shop.Parcel.Sent",
		parcelRecord{python, "lookup+topicrecord", "Parcel.Sent", sentOrLost},
		parcelRecord{python, "auto+topicrecord+normalize", "Parcel.Lost", ""})
	check("as-descriptor", "TopicNameStrategy", "",
		parcelRecord{python, "auto", "Parcel.Sent", ""},
		parcelRecord{python, "lookup+normalize", "Parcel.Lost", ""},
		parcelRecord{javaScript, "lookup", "Parcel.Returned", ""},
		parcelRecord{likeJava, "lookup", "Parcel.Sent", ""},
		parcelRecord{likeJava, "auto+normalize", "Parcel.Lost", lostOrSent})
	check("as-text", "TopicNameStrategy", "as-text-value",
		parcelRecord{python, "lookup", "Parcel", ""},
		parcelRecord{python, "latest", "Parcel", ""},
		parcelRecord{python, "lookup", "Parcel.Sent", lostOrSent},
		parcelRecord{python, "lookup", "Parcel.Lost", ""},
		parcelRecord{python, "lookup+normalize", "Parcel.Returned.Refund", ""},
		parcelRecord{javaScript, "lookup", "Parcel.Sent", ""},
		parcelRecord{likeJava, "lookup", "Parcel.Lost", ""},
		parcelRecord{likeJava, "lookup+normalize", "Parcel.Sent", ""},
		parcelRecord{python, "auto", "Parcel.Sent", ""})
	r.Check("Python reads the nested messages of chronik topic produce", r.producesParcels)
}

func (r *registryCluster) registersParcel(c *harness.Check, subject string) {
	text := c.ReadFile(filepath.Join(c.Tools.Sources, "schemas", "shop", "parcel.proto"))
	_, err := r.registry.CreateSchema(c.Ctx, subject, parcelSchema(text))
	c.NoError(err)
}

func parcelSchema(text string) sr.Schema {
	address := sr.SchemaReference{Name: "shop/address.proto", Subject: "shop/address.proto", Version: 1}
	return sr.Schema{Schema: text, Type: sr.TypeProtobuf, References: []sr.SchemaReference{address}}
}

func (r *registryCluster) writesParcels(c *harness.Check, topic string, records []parcelRecord) {
	for _, p := range records {
		var record *kgo.Record
		if p.client == likeJava {
			record = &kgo.Record{Topic: topic, Value: r.encodeLikeJava(c, topic, p)}
		} else {
			record = unpackRecord(c, topic, r.must(c, p.client, "encode", "shop."+p.message, topic, p.ways, parcelValues()[p.message]))
		}
		c.NoError(r.kafka.ProduceSync(c.Ctx, record).FirstErr())
	}
	lines := strings.Fields(c.Exec(harness.ChronikLine(c.ServerPath(), r.Bootstrap(), "topic", "consume", topic, "-e", "--decode", "-f", `%v\n`)))
	c.Equal("records", len(lines), len(records))
	for i, p := range records {
		if p.shown == "" {
			p.shown = parcelValues()[p.message]
		}
		sameJSON(c, fmt.Sprint("chronik, of ", p), lines[i], p.shown)
	}
}

// encodeLikeJava encodes Sent or Lost. Java prints its descriptor as a text, as the registry has printed Python's.
func (r *registryCluster) encodeLikeJava(c *harness.Check, topic string, p parcelRecord) []byte {
	printed, err := r.registry.SchemaByVersion(c.Ctx, "as-descriptor-value", 1)
	c.NoError(err)
	ctx, index, ask := c.Ctx, map[string]int{"Parcel.Sent": 1, "Parcel.Lost": 3}, r.registry.LookupSchema
	if strings.Contains(p.ways, "normalize") {
		ctx, index = sr.WithParams(ctx, sr.Normalize), map[string]int{"Parcel.Sent": 0, "Parcel.Lost": 1}
	}
	if strings.Contains(p.ways, "auto") {
		ask = r.registry.CreateSchema
	}
	found, err := ask(ctx, topic+"-value", parcelSchema(printed.Schema.Schema))
	c.NoError(err)
	value, err := new(sr.ConfluentHeader).AppendEncode(nil, found.ID, []int{0, index[p.message]})
	c.NoError(err)
	return append(value, 1<<3, 5)
}

// producesParcels writes with the version that Python has registered, and with the text.
func (r *registryCluster) producesParcels(c *harness.Check) {
	const topic, message = "produced", "Parcel.Returned.Refund"
	r.createsTopic(c, topic, "RecordNameStrategy")
	r.registersParcel(c, "shop."+message)
	for _, version := range []string{"shop." + message + "@1", "shop." + message + "@2"} {
		line := harness.ChronikLine(c.ServerPath(), r.Bootstrap(), "topic", "produce", topic, "--schema", version, "--message", message)
		line.Stdin = parcelValues()[message] + "\n"
		c.Exec(line)
	}
	for _, record := range r.consume(c, topic, 2) {
		sameJSON(c, python, r.must(c, python, "decode", "shop."+message, topic, packRecord(record)), parcelValues()[message])
	}
}
