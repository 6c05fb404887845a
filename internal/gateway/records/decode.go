package records

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

// What a record and a header count in a page besides their data.
const (
	recordOverheadBytes = 100
	headerOverheadBytes = 20
)

// pageData is a key or a value of a page.
type pageData struct {
	typ  dataType
	id   int32
	guid string
	// message is set for a Protobuf message other than the first.
	message string
	// data is JSON, unless the type is binary or a string.
	data []byte
	// problem says why data that names a schema is given as binary.
	problem string
}

// decode returns the key and the value of a record, which may share its bytes, and about how much of a page it takes.
func (r *reading) decode(ctx context.Context, in *kgo.Record) (key, value *pageData, size int, err error) {
	k, v := serde.Field{Topic: r.topic, Key: true, Data: in.Key}, serde.Field{Topic: r.topic, Data: in.Value}
	for _, h := range in.Headers {
		size += headerOverheadBytes + len(h.Key) + len(h.Value)
		switch h.Key {
		case serde.HeaderName(true):
			k.Header = h.Value
		case serde.HeaderName(false):
			v.Header = h.Value
		}
	}
	if key, err = r.decodeField(ctx, k); err == nil {
		value, err = r.decodeField(ctx, v)
	}
	for _, d := range [...]*pageData{key, value} {
		if d != nil {
			size += len(d.data)
		}
	}
	return key, value, size + recordOverheadBytes, err
}

// decodeField returns nil for null. It fails if the registry does not answer, since the result must not depend on that.
func (r *reading) decodeField(ctx context.Context, f serde.Field) (*pageData, error) {
	if f.Data == nil {
		return nil, nil
	}
	out := &pageData{typ: typeBinary, data: f.Data}
	if r.binary {
		return out, nil
	}
	var err error
	decoded, refusal := memory.Build(r.patience(ctx), r.account, f.Key, func() (d serde.Decoded, bytes int) {
		d, err = r.schemas.Decode(ctx, nil, f)
		return d, cap(d.JSON)
	})
	switch {
	case refusal != nil:
		return nil, refusal
	case err == nil:
		return &pageData{typ: typeOf(decoded.Format), id: decoded.ID, guid: decoded.GUID, message: decoded.Message, data: decoded.JSON}, nil
	case ctx.Err() != nil, rest.StatusOf(err) >= http.StatusInternalServerError, errors.Is(err, context.DeadlineExceeded):
		return nil, rest.Errorf(http.StatusServiceUnavailable, "The Schema Registry does not answer; try again, or use format=binary: %v", err)
	case !errors.Is(err, serde.ErrNoID):
		out.problem = err.Error()
	case !isText(f.Data):
	case json.Valid(f.Data):
		out.typ = typeJSON
	default:
		out.typ = typeString
	}
	return out, nil
}

func isText(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}
