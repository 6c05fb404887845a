package records

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/chronik/chronik/internal/client/producer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

type requestV3 struct {
	Partition *int32          `json:"partition_id"`
	Headers   list[header]    `json:"headers"`
	Key       *dataV3         `json:"key"`
	Value     *dataV3         `json:"value"`
	Timestamp json.RawMessage `json:"timestamp"`
	// Offset is that of a record that was read. It does not say where the record is written.
	Offset *int64 `json:"offset"`
}

type header struct {
	Name  string      `json:"name"`
	Value base64Bytes `json:"value"`
}

// base64Bytes is a header's value.
type base64Bytes []byte

// UnmarshalJSON implements json.Unmarshaler.
func (b *base64Bytes) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, (*[]byte)(b)) != nil {
		return fmt.Errorf("a header's value must be in base64, and %.50s is not", text)
	}
	return nil
}

type dataV3 struct {
	encoding
	Data json.RawMessage `json:"data"`
	// EncodeNull makes null a value like any other, where it would be a null key or a tombstone.
	EncodeNull bool `json:"encode_null"`
	// Error is ignored. A record that was read may have it.
	Error string `json:"error"`
}

// report says that a record is written. For one that is not, there is a rest.Error instead.
type report struct {
	Code      int         `json:"error_code"`
	ClusterID string      `json:"cluster_id"`
	Topic     string      `json:"topic_name"`
	Partition int32       `json:"partition_id"`
	Offset    int64       `json:"offset"`
	Timestamp string      `json:"timestamp"`
	Key       *reportData `json:"key,omitempty"`
	Value     *reportData `json:"value,omitempty"`
}

type reportData struct {
	Type    dataType `json:"type,omitempty"`
	Size    int      `json:"size"`
	Subject string   `json:"subject,omitempty"`
	ID      int32    `json:"schema_id,omitempty"`
	Version int32    `json:"schema_version,omitempty"`
}

// formatTime returns a timestamp in RFC 3339.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// produceV3 takes one record, or several one after the other. Only a single one decides the status.
func (g *Gateway) produceV3(c *call) error {
	if c.ContentLength < 0 {
		g.stream(c)
		return nil
	}
	var texts []json.RawMessage
	for d := json.NewDecoder(c.text(bufio.NewReader(c.content))); ; {
		var text json.RawMessage
		if err := d.Decode(&text); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return explainBody(err)
		} else if len(texts) == recordsMax {
			return badRequest("There are more than %d records. Send fewer, or stream them.", recordsMax)
		}
		texts = append(texts, text)
	}
	if len(texts) == 0 {
		return badRequest(`There is no record. Send {"value":{"type":"JSON","data":...}}.`)
	}
	reports, err := g.produceEach(c, texts, rand.Int())
	if err != nil {
		return err
	}
	if refusal, refused := reports[0].(*rest.Error); refused && len(reports) == 1 {
		return refusal
	}
	_, _ = c.w.Write(lines(reports)) // an error means that the client has gone
	return nil
}

func lines(values []any) (text []byte) {
	for _, v := range values {
		text = appendLine(text, v)
	}
	return text
}

// explainBody explains why the next JSON value cannot be read.
func explainBody(err error) error {
	if rest.StatusOf(err) != 0 {
		return err
	}
	return badRequest("The body is not JSON: %v. Send JSON in UTF-8.", err)
}

// produceEach returns a *report or a *rest.Error for each record. If it fails, nothing is written.
func (g *Gateway) produceEach(c *call, texts []json.RawMessage, spread int) ([]any, error) {
	if err := c.reserveEntries(len(texts)); err != nil {
		return nil, err
	}
	entries, reports, topic := make([]*producer.Record, len(texts)), make([]report, len(texts)), c.PathValue("topic")
	if err := g.clients.with(c, forWriting, func(l *lease) error {
		ctx, cancel := context.WithTimeout(c.Context(), answerMax)
		defer cancel()
		encoder, valid := newEncoder(c, l), false
		for i, text := range texts {
			entries[i] = new(producer.Record)
			entries[i].Err = c.encodeV3(ctx, encoder, text, entries[i], &reports[i])
			valid = valid || entries[i].Err == nil
		}
		if !valid { // and no topic is created
			return nil
		}
		return g.produce(c.Context(), l, topic, entries, spread)
	}); err != nil {
		return nil, err
	}
	results, cluster := make([]any, len(texts)), g.options.ClusterID()
	for i, e := range entries {
		if e.Err != nil {
			results[i] = explain(e.Err, topic)
			continue
		}
		r := &reports[i]
		r.Code, r.ClusterID, r.Topic = http.StatusOK, cluster, topic
		r.Partition, r.Offset, r.Timestamp = *e.Partition, e.Offset, formatTime(e.Timestamp.Time())
		results[i] = r
	}
	return results, nil
}

func (c *call) encodeV3(ctx context.Context, e *encoder, text []byte, out *producer.Record, r *report) (err error) {
	var in requestV3
	if err := c.decodeStrictly(text, &in); err != nil {
		return err
	}
	if e.refusal != nil {
		return e.refusal
	}
	if in.Key == nil && in.Value == nil && len(in.Headers) == 0 && in.Offset == nil {
		return badRequest("The record has no key, value or header.")
	}
	out.Partition, out.Timestamp = in.Partition, model.Timestamp(time.Now().UnixMilli())
	if !isNull(in.Timestamp) {
		var text string
		err := json.Unmarshal(in.Timestamp, &text)
		given := units.ParseTime(text, time.UTC)
		if err != nil || !given.Instant() {
			return badRequest(`The timestamp is %.50s. Write a date and time with its zone, such as "2026-03-01T09:30:00Z".`, in.Timestamp)
		}
		out.Timestamp = model.Timestamp(given.UnixMilli())
		if out.Timestamp < 0 {
			return badRequest("The timestamp is before 1970.")
		}
	}
	if out.Key, r.Key, err = in.Key.encode(ctx, e, "key"); err == nil {
		out.Value, r.Value, err = in.Value.encode(ctx, e, "value")
	}
	if err == nil {
		err = e.keepHeaders(ctx, len(in.Headers))
	}
	if err != nil {
		return err
	}
	for _, h := range in.Headers {
		// A schema id in a header, as from a record that was read, would overrule the one that encoding has put into the payload.
		if (!r.Key.hasSchema() || h.Name != serde.HeaderName(true)) && (!r.Value.hasSchema() || h.Name != serde.HeaderName(false)) {
			out.Headers = append(out.Headers, record.Header{Key: h.Name, Value: h.Value})
		}
	}
	return nil
}

func (r *reportData) hasSchema() bool { return r != nil && r.ID != 0 }

func (d *dataV3) encode(ctx context.Context, e *encoder, side string) ([]byte, *reportData, error) {
	if d == nil {
		return nil, nil, nil
	}
	if len(d.Data) == 0 && d.EncodeNull {
		return nil, nil, badRequest(`The %s has encode_null, and no data. Add "data": null.`, side)
	}
	if isNull(d.Data) && !d.EncodeNull {
		return nil, &reportData{Type: d.Type}, nil
	}
	encoded, by, err := e.encode(ctx, choice{d.encoding, side}, d.Data)
	r := &reportData{Type: d.Type, Size: len(encoded)}
	if by.Encoder != nil {
		r.Type, r.Subject, r.ID = typeOf(by.Schema.Format()), by.subject, by.Schema.ID
		if d.ID == 0 && d.GUID == "" {
			r.Version = by.Schema.Version
		}
	}
	return encoded, r, err
}
