package records

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/producer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
)

const contentTypeV2 = "application/vnd.kafka.v2+json"

type requestV2 struct {
	KeySchema     string         `json:"key_schema"`
	KeySchemaID   int32          `json:"key_schema_id"`
	ValueSchema   string         `json:"value_schema"`
	ValueSchemaID int32          `json:"value_schema_id"`
	Records       list[recordV2] `json:"records"`
}

type recordV2 struct {
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
	Partition *int32          `json:"partition"`
}

type responseV2 struct {
	*rest.Error              // of the first record that has one
	KeySchemaID   *int32     `json:"key_schema_id"`
	ValueSchemaID *int32     `json:"value_schema_id"`
	Offsets       []offsetV2 `json:"offsets"`
}

type offsetV2 struct {
	Partition *int32 `json:"partition"`
	Offset    *int64 `json:"offset"`
	// Code is 1 for an error that would recur, and 2 for one that may not.
	Code  *int    `json:"error_code"`
	Error *string `json:"error"`
}

// embeddedType returns the type of the keys and values that a Content-Type names.
func embeddedType(contentType string) (dataType, error) {
	media, _, _ := mime.ParseMediaType(contentType)
	switch media {
	case contentTypeV2, "application/vnd.kafka+json", "application/json", "application/octet-stream":
		return typeBinary, nil
	}
	for _, t := range [...]dataType{typeBinary, typeJSON, typeAvro, typeProtobuf, typeJSONSchema} {
		if media == "application/vnd.kafka."+strings.ToLower(string(t))+".v2+json" {
			return t, nil
		}
	}
	return "", rest.Errorf(http.StatusUnsupportedMediaType, "The Content-Type is %.100q. Send application/vnd.kafka.json.v2+json, "+
		"or the same with binary, avro, protobuf or jsonschema in place of the first json.", contentType)
}

// produceV2 writes nothing unless all records can be encoded.
func (g *Gateway) produceV2(c *call) error {
	embedded, err := embeddedType(c.Header.Get("Content-Type"))
	if err != nil {
		return err
	}
	partition, err := c.partition()
	if err != nil {
		return err
	}
	text, err := io.ReadAll(c.text(bufio.NewReader(c.content)))
	if err != nil {
		return explainBody(err)
	}
	if err := c.reserveEntries(bytes.Count(text, []byte(",")) + 1); err != nil { // there are no more records
		return err
	}
	var request requestV2
	if err := c.decodeStrictly(text, &request); err != nil {
		return err
	}
	if len(request.Records) == 0 {
		return rest.Errorf(http.StatusUnprocessableEntity, `There is no record. Send {"records":[{"value":...}]}.`)
	}
	if err := c.reserveEntries(len(request.Records)); err != nil {
		return err
	}
	var response responseV2
	var entries []*producer.Record
	if err := g.clients.with(c, forWriting, func(l *lease) (err error) {
		ctx, cancel := context.WithTimeout(c.Context(), answerMax)
		defer cancel()
		if entries, err = request.encode(ctx, newEncoder(c, l), embedded, &response); err != nil {
			return err
		}
		for _, e := range entries {
			e.Partition = cmp.Or(partition, e.Partition)
		}
		return g.produce(c.Context(), l, c.PathValue("topic"), entries, rand.Int())
	}); err != nil {
		return err
	}
	status := http.StatusOK
	for i, e := range entries {
		if e.Err == nil {
			response.Offsets = append(response.Offsets, offsetV2{Partition: e.Partition, Offset: &e.Offset})
			continue
		}
		refusal, code := c.refusal(e.Err), 1
		if refusal.Status() >= http.StatusServiceUnavailable {
			code = 2
		}
		response.Offsets = append(response.Offsets, offsetV2{Code: &code, Error: &refusal.Message})
		if response.Error == nil {
			status, response.Error = refusal.Status(), ofRecord(i, refusal)
		}
	}
	c.w.Header().Set("Content-Type", contentTypeV2)
	WriteJSON(c.w, status, response)
	return nil
}

func ofRecord(index int, e *rest.Error) *rest.Error {
	return &rest.Error{Code: e.Code, Message: fmt.Sprintf("records[%d]: %s", index, e.Message)}
}

// encode returns the request's entries, and puts the ids of their schemas into the response.
func (r *requestV2) encode(ctx context.Context, e *encoder, embedded dataType, response *responseV2) ([]*producer.Record, error) {
	side := func(name string, id int32, text string, missing int, used **int32) func(json.RawMessage) ([]byte, error) {
		how := choice{encoding{Type: embedded, ID: id}, name}
		if id == 0 { // the id wins over the text
			how.Text = text
		}
		return func(data json.RawMessage) ([]byte, error) {
			if isNull(data) {
				return nil, nil
			}
			if embedded.format() != "" && id == 0 && text == "" {
				return nil, rest.Errorf(missing, "There is a %s, and neither %[1]s_schema nor %[1]s_schema_id.", name)
			}
			encoded, by, err := e.encode(ctx, how, data)
			if by.Encoder != nil {
				*used = &by.Schema.ID
			}
			return encoded, err
		}
	}
	key := side("key", r.KeySchemaID, r.KeySchema, keySchemaMissing, &response.KeySchemaID)
	value := side("value", r.ValueSchemaID, r.ValueSchema, valueSchemaMissing, &response.ValueSchemaID)
	entries, now := make([]*producer.Record, len(r.Records)), model.Timestamp(time.Now().UnixMilli())
	for i, in := range r.Records {
		out := &producer.Record{Partition: in.Partition, Timestamp: now}
		var err error
		if out.Key, err = key(in.Key); err == nil {
			out.Value, err = value(in.Value)
		}
		if err != nil {
			return nil, ofRecord(i, explain(err, e.topic))
		}
		entries[i] = out
	}
	return entries, nil
}
