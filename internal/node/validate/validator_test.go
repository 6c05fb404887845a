package validate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// fixture is a validator, and a registry that answers by path.
type fixture struct {
	*Validator
	t        testing.TB
	answers  map[string]any
	down     bool
	requests int
	log      bytes.Buffer
}

func newFixture(t testing.TB) *fixture {
	price := rest.Schema{Text: `{"type":"record","name":"shop.Price","fields":[{"name":"net","type":"long"},{"name":"tax","type":"long"}]}`}
	f := &fixture{t: t, answers: map[string]any{
		"/schemas/ids/1": price, "/schemas/ids/1/subjects": []string{"t-value", "shop.Price"},
		"/schemas/ids/2": rest.Schema{Text: `"string"`}, "/schemas/ids/2/subjects": []string{"other-value", "t-key"},
		"/schemas/ids/3":          rest.Schema{Type: schema.Protobuf, Text: `syntax = "proto3"; message A { string a = 1; } message B {}`},
		"/schemas/ids/3/subjects": []string{"t-value", "t-A"},
		"/schemas/ids/4":          rest.Schema{Type: schema.JSON, Text: `{"properties":{"n":{"minimum":1}}}`},
		"/schemas/ids/4/subjects": []string{"t-value"},
		"/schemas/ids/5":          rest.Schema{Text: "what only another registry parses"},
		"/schemas/ids/5/subjects": []string{"t-value"},
		"/schemas/ids/6":          rest.Schema{Type: schema.JSON, Text: `{"format":"email"}`},
		"/schemas/ids/6/subjects": []string{"t-value"},
		"/schemas/guids/61616161-6161-6161-6161-616161616161": price, "/subjects/:.:t-value": price,
	}}
	f.Validator = New(f.do, slog.New(slog.NewTextHandler(&f.log, nil)))
	return f
}

func (f *fixture) do(ctx context.Context, request rest.Request) (rest.Response, error) {
	f.requests++
	if f.down {
		<-ctx.Done()
		return rest.Response{}, ctx.Err()
	}
	path, _, _ := strings.Cut(request.Target, "?")
	answer, found := f.answers[path]
	if !found {
		return rest.Response{Status: 404, Body: []byte(`{"error_code":40403,"message":"Schema not found"}`)}, nil
	}
	body, err := json.Marshal(answer)
	return rest.Response{Status: 200, Body: body}, err
}

func (f *fixture) batch(configs string, codec record.Codec, records ...record.Record) Batch {
	topic := map[string]string{}
	for config := range strings.FieldsSeq(configs) {
		name, value, _ := strings.Cut(config, "=")
		topic[name] = value
	}
	require.NoError(f.t, settings.ValidateTopic(topic))
	values, err := settings.Layers{Topic: topic}.TopicValues()
	require.NoError(f.t, err)
	b := record.NewBuilder(record.BuildOptions{Codec: codec})
	for _, r := range records {
		b.Append(1, r.Key, r.Value, r.Headers...)
	}
	return Batch{Batch: b.Build(), Topic: "t", Values: &values}
}

func (f *fixture) check(configs string, records ...record.Record) (Counts, error) {
	return f.Check(f.t.Context(), f.batch(configs, record.CodecLZ4, records...))
}

func value(id byte, payload string) record.Record {
	return record.Record{Value: append([]byte{0, 0, 0, 0, id}, payload...)}
}

const (
	ids      = "value.schema.validation=id "
	payloads = "value.schema.validation=payload "
)

func TestARecordIsRefusedWithItsIndexAndItsField(t *testing.T) {
	byGUID := []record.Header{{Key: "__value_schema_id", Value: []byte("x")}, {Key: "__value_schema_id", Value: []byte("\x01aaaaaaaaaaaaaaaa")}}
	for _, c := range []struct {
		configs string
		record  record.Record
		want    string
	}{
		{ids, value(1, "anything"), ""},
		{ids, record.Record{Value: []byte("plain")}, "value.schema.validation: it has no schema id"},
		{ids, record.Record{Value: []byte{}}, "it has no schema id"},
		{ids, value(3, "\x02\x08"), "does not fit schema 3"},
		{ids, value(9, ""), "schema 9, which is not in this cluster's registry"},
		{ids, value(2, ""), `schema 2, which is not registered under the subject "t-value"`},
		{ids, value(5, "anything"), ""},
		{ids, record.Record{Value: []byte{}, Headers: []record.Header{{Key: "__value_schema_id", Value: value(5, "").Value}}}, ""},
		{payloads, value(5, "anything"), "schema 5, which cannot be used"},
		{payloads, value(1, "\x02\x02"), ""},
		{payloads, value(1, "\x02"), `does not fit schema 1: field "tax"`},
		{payloads, value(3, "\x00\x0a\x01a"), ""},
		{payloads, value(3, "\x00\x0a\x01\xff"), `field "a"`},
		{payloads, value(4, `{"n":1}`), ""},
		{payloads, value(4, `{"n":0}`), `field "n"`},
		{payloads, record.Record{Value: []byte("\x02\x02"), Headers: byGUID}, ""},
		{payloads, record.Record{Value: []byte("\x02"), Headers: byGUID}, `field "tax"`},
		{"key.schema.validation=id", record.Record{Key: value(2, "").Value, Value: []byte("plain")}, ""},
		{"key.schema.validation=id", record.Record{Key: value(1, "").Value}, `the key has schema 1, which is not registered under the subject "t-key"`},
		{ids + "value.subject.name.strategy=RecordNameStrategy", value(1, ""), ""},
		{ids + "value.subject.name.strategy=RecordNameStrategy", value(4, ""), "has no name"},
		{ids + "value.subject.name.strategy=TopicRecordNameStrategy", value(3, "\x00"), ""},
		{ids + "value.subject.name.strategy=TopicRecordNameStrategy", value(3, "\x02\x02"), `subject "t-B"`},
	} {
		counts, err := newFixture(t).check(c.configs, record.Record{}, c.record) // a tombstone without a key always passes
		invalid, refused := errors.AsType[*record.InvalidRecordError](err)
		switch {
		case c.want == "" && (err != nil || counts != Counts{}):
			t.Errorf("%s, %q: %+v, %v", c.configs, c.record.Value, counts, err)
		case c.want != "" && (!refused || invalid.Index != 1 || len(invalid.Records) != 1 || !strings.Contains(invalid.Msg, c.want)):
			t.Errorf("%s, %q: %v; want record 1 and %s", c.configs, c.record.Value, err, c.want)
		}
	}
}

// The schema of the previous record is remembered, and must not count for one that only looks similar.
func TestEachRecordOfABatchHasItsOwnSchema(t *testing.T) {
	header := func(r record.Record, id byte) record.Record {
		r.Headers = []record.Header{{Key: "__value_schema_id", Value: value(id, "").Value}}
		return r
	}
	plain := record.Record{Value: []byte("\x02\x02")}
	_, err := newFixture(t).check(payloads,
		value(1, "\x02\x02"), header(value(1, "\x02\x02"), 2), value(2, ""), value(1, "\x02\x02"), value(1, "\x02"),
		header(plain, 1), header(plain, 2), plain, value(3, "\x00\x0a\x00"), value(3, "\x02\x08"), value(3, "\x00"))
	var refused []int
	if invalid, ok := errors.AsType[*record.InvalidRecordError](err); ok {
		for _, r := range invalid.Records {
			refused = append(refused, r.Index)
		}
	}
	if !slices.Equal(refused, []int{1, 2, 4, 6, 7, 9}) {
		t.Errorf("refused %v: %v", refused, err)
	}
}

// Python's serializer has written the indexes [0 1] for Paid and [0 2] for Refunded. Java's may write [0 1] for Refunded.
func TestARecordPassesAsAnyMessageThatItMayBeAndThatHasItsSubject(t *testing.T) {
	const text = `syntax = "proto3"; message Order { map<string, string> tags = 1; message Paid { int64 paid = 1; } message Refunded { string why = 1; } }`
	paid, refunded, javas := value(7, "\x04\x00\x02\x08\x05"), value(7, "\x04\x00\x04\x0a\x01x"), value(7, "\x04\x00\x02\x0a\x01x")
	for strategy, prefix := range map[string]string{"RecordNameStrategy": "", "TopicRecordNameStrategy": "t-"} {
		f := newFixture(t)
		f.answers["/schemas/ids/7"] = rest.Schema{Type: schema.Protobuf, Text: text}
		f.answers["/schemas/ids/7/subjects"] = []string{prefix + "Order.Paid"}
		refused := func(mode string, want int, records ...record.Record) {
			t.Helper()
			if counts, err := f.check(mode+"value.subject.name.strategy="+strategy, records...); counts.Invalid != want || (err == nil) != (want == 0) {
				t.Errorf("%s%s: %+v, %v; want %d refused", mode, strategy, counts, err, want)
			}
		}
		refused(ids, 0, paid, javas)
		f.requests = 0
		refused(ids, 0, paid)
		refused(payloads, 0, paid, paid)
		if f.requests != 0 {
			t.Errorf("a message that has passed causes %d requests", f.requests)
		}
		refused(ids, 1, refunded)
		refused(payloads, 2, paid, javas, refunded, paid)
		f.answers["/schemas/ids/7/subjects"] = []string{prefix + "Order.Paid", prefix + "Order.Refunded"}
		refused(payloads, 0, paid, javas, paid, refunded)
		refused(payloads, 1, paid, value(7, "\x04\x00\x02\x0a\x01\xff"))
	}
}

func TestTheMessagesThatOneRecordMayBeAreNoUnknownIDs(t *testing.T) {
	var body strings.Builder
	for i := 1; i <= 2*unknownMax; i++ {
		fmt.Fprintf(&body, "map<int32, int32> m%d = %[1]d; message M%[1]d {} ", i)
	}
	f := newFixture(t)
	f.answers["/schemas/ids/7"] = rest.Schema{Type: schema.Protobuf, Text: `syntax = "proto3"; message O { ` + body.String() + "}"}
	f.answers["/schemas/ids/7/subjects"] = []string{"O.M15"}
	_, err := f.check(ids+"value.subject.name.strategy=RecordNameStrategy", value(7, "\x04\x00\x28"), value(1, ""))
	require.NoError(t, err)
}

func TestAConstraintThatIsNotCheckedIsLoggedOnce(t *testing.T) {
	f := newFixture(t)
	for _, configs := range []string{ids, payloads, payloads} {
		_, err := f.check(configs, value(4, "{}"), value(6, `"no address"`))
		require.NoError(t, err)
		if log := f.log.String(); (log == "") != (configs == ids) || strings.Count(log, "#/format") != strings.Count(log, "\n") || strings.Count(log, "\n") > 1 {
			t.Errorf("%s: %s", configs, log)
		}
	}
}

func TestATopicThatOnlyLogsAcceptsEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		const configs = payloads + "schema.validation.action=log"
		for range 3 {
			if counts, err := f.check(configs, value(1, ""), value(1, "\x02\x02"), value(9, "")); err != nil || counts != (Counts{Invalid: 2}) {
				t.Fatal(counts, err)
			}
		}
		if log := f.log.String(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "net") {
			t.Errorf("want one line with the field, got %s", log)
		}
		f.down = true
		if counts, err := f.check(configs, value(1, "\x02\x02"), value(3, ""), value(3, "")); err != nil || counts != (Counts{Unchecked: 2}) {
			t.Fatal(counts, err)
		}
	})
}

func TestKnownSchemasPassWhileTheRegistryIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		_, err := f.check(ids, value(1, ""))
		require.NoError(t, err)
		f.down = true
		time.Sleep(keepFound)
		_, err = f.check(ids, value(1, ""))
		require.NoError(t, err)
		_, err = f.check(ids, value(3, ""))
		if refusal, ok := errors.AsType[*wire.Error](err); !ok || int16(refusal.Code) != kerr.NotEnoughReplicas.Code {
			t.Errorf("an id that cannot be looked up: %v", err)
		}
	})
}

func TestANewSchemaPassesAtOnceAndADeletedOneNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		all := maps.Clone(f.answers)
		for _, registered := range []bool{false, true, false} {
			maps.Copy(f.answers, all)
			if !registered {
				delete(f.answers, "/schemas/ids/1/subjects")
			}
			if _, err := f.check(ids, value(1, "")); (err == nil) != registered {
				t.Errorf("registered %t: %v", registered, err)
			}
			if registered {
				time.Sleep(keepFound)
			}
		}
	})
}

func TestABatchOfUnknownIDsCostsLittle(t *testing.T) {
	f := newFixture(t)
	var records []record.Record
	for i := range 1000 {
		records = append(records, value(byte(10+i%200), ""))
	}
	counts, err := f.check(ids, records...)
	invalid, _ := errors.AsType[*record.InvalidRecordError](err)
	if counts.Invalid != 1000 || invalid == nil || len(invalid.Records) != reportedMax || f.requests != unknownMax {
		t.Errorf("%+v, %v, %d requests", counts, err, f.requests)
	}
}

func TestADamagedBatchIsCorruptRatherThanInvalid(t *testing.T) {
	f := newFixture(t)
	b := f.batch(payloads, record.CodecNone, value(1, "\x02\x02"))
	b.Batch[len(b.Batch)-2] = 0xff
	if _, err := f.Check(t.Context(), b); !errors.Is(err, record.ErrCorrupt) {
		t.Error(err)
	}
}

func BenchmarkCheckIDs(b *testing.B) {
	f := newFixture(b)
	batch := f.batch(ids, record.CodecNone, slices.Repeat([]record.Record{value(1, strings.Repeat("x", 230))}, 4000)...)
	b.SetBytes(int64(len(batch.Batch)))
	for b.Loop() {
		_, err := f.Check(b.Context(), batch)
		require.NoError(b, err)
	}
}
