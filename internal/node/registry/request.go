package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/coordinator"
	store "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// The statuses that are used by themselves. They are also the codes of their errors.
const (
	statusOK         = 200
	statusNoContent  = 204
	statusBadRequest = 400
	statusForbidden  = 403
	statusNotFound   = 404
	statusBadMethod  = 405
	statusLongTarget = 414
)

// request is a rest.Request whose route is known.
type request struct {
	rest.Request
	caller Caller
	route  *route
	// arguments are the unescaped parts of the path that the route's pattern has in braces.
	arguments [2]string
	query     url.Values
	// scope is the context that the path begins with, as ":.name:". It is empty for the default context.
	scope string
}

func (s *Service) parse(caller Caller, r rest.Request) (*request, error) {
	switch {
	case len(r.Method)+len(r.Target) > rest.TargetBytesMax:
		return nil, rest.Errorf(statusLongTarget, "The path and the query have more than %d bytes.", rest.TargetBytesMax)
	case len(r.Body) > rest.RequestBytesMax:
		return nil, rest.Errorf(rest.TooLarge, "The request has more than %d MiB.", rest.RequestBytesMax>>20)
	}
	q := &request{Request: r, caller: caller}
	path, query, _ := strings.Cut(r.Target, "?")
	path = strings.Trim(path, "/")
	if after, ok := strings.CutPrefix(path, "contexts/"); ok && strings.Contains(after, "/") {
		escaped, below, _ := strings.Cut(after, "/")
		name, err := url.PathUnescape(escaped)
		if name = contextNamed(name); err != nil || strings.Contains(name, ":") {
			return nil, rest.Errorf(rest.InvalidSubject, "No context can have the name %.300q.", escaped)
		}
		q.scope, path = stored.Join(name, ""), below
	}
	if err := q.findRoute(s.routes, path); err != nil {
		return nil, err
	}
	var err error
	if query != "" {
		q.query, err = url.ParseQuery(strings.ReplaceAll(query, ";", "%3B"))
	}
	for i := 0; i < len(q.arguments) && err == nil; i++ {
		q.arguments[i], err = url.PathUnescape(q.arguments[i])
	}
	if err != nil {
		return nil, rest.Errorf(statusBadRequest, "The path or the query is malformed: %v.", err)
	}
	return q, nil
}

// contextNamed returns the context that a path calls "name", ".name" or ":.name:".
func contextNamed(name string) string { return "." + strings.TrimPrefix(strings.Trim(name, ":"), ".") }

func (q *request) findRoute(all []route, path string) error {
	var methods []string
	for i := range all {
		arguments, ok := all[i].match(path)
		if ok && all[i].method == q.Method {
			q.route, q.arguments = &all[i], arguments
			return nil
		} else if ok {
			methods = append(methods, all[i].method)
		}
	}
	if methods != nil {
		return rest.Errorf(statusBadMethod, "HTTP 405 Method Not Allowed: this path takes %s.", strings.Join(methods, ", "))
	}
	return rest.Errorf(statusNotFound, "HTTP 404 Not Found: the schema registry has no path %.300q. A / in a subject is written as %%2F.", "/"+path)
}

// flag returns a parameter that is false unless it is given. Python's clients write True.
func (q *request) flag(name string) bool { return strings.EqualFold(q.query.Get(name), "true") }

func (q *request) wantsSerialized() bool {
	return strings.EqualFold(q.query.Get("format"), "serialized")
}

// deleted returns what a list does with soft-deleted versions.
func (q *request) deleted() store.Deleted {
	switch {
	case q.flag("deletedOnly"), q.flag("deleted_only"): // as Python's client spells it
		return store.OnlyDeleted
	case q.flag("deleted"):
		return store.WithDeleted
	}
	return store.Live
}

// qualify returns the canonical name of a subject, which is in the path's context unless it names its own.
func (q *request) qualify(subject string) string { return stored.Qualify(q.scope, subject) }

// version returns the version in the path.
func (q *request) version() (int32, error) {
	n, err := strconv.ParseInt(q.arguments[1], 10, 32)
	switch {
	case strings.EqualFold(q.arguments[1], "latest") || err == nil && n == -1:
		return store.Latest, nil
	case err != nil || n < 1:
		return 0, rest.Errorf(rest.InvalidVersion, "The specified version %.100q is not a valid version id. "+
			`Allowed values are between [1, 2^31-1] and the string "latest"`, q.arguments[1])
	}
	return int32(n), nil
}

// id returns the id in the path.
func (q *request) id() (int32, error) {
	n, err := strconv.ParseInt(q.arguments[0], 10, 32)
	if err != nil {
		return 0, rest.Errorf(rest.SchemaNotFound, "Schema %.100q not found", q.arguments[0])
	}
	return int32(n), nil
}

// decode decodes the body, and ignores the fields that it does not know.
func decode[T any](q *request) (body T, _ error) {
	if !utf8.Valid(q.Body) { // package json would store U+FFFD in a schema's names and defaults
		return body, rest.Errorf(statusBadRequest, "The body is not UTF-8: save the file as that, or register it with chronik schema register.")
	}
	if q.route.pattern != importPattern && countValues(q.Body) > valuesMax {
		return body, rest.Errorf(rest.TooLarge, "The body has more than %d values. Send fewer references, rules or metadata.", valuesMax)
	}
	if err := json.Unmarshal(bytes.TrimPrefix(q.Body, []byte("\ufeff")), &body); err != nil {
		return body, rest.Errorf(statusBadRequest, "The body is not the JSON that this route takes: %.300s", err.Error())
	}
	return body, nil
}

// valuesMax bounds what decoding allocates: three bytes of JSON can make a whole struct. The largest metadata have fewer.
const valuesMax = 100_000

// countValues counts the commas between the values of a JSON text.
func countValues(text []byte) (n int) {
	for i, inString := 0, false; i < len(text); i++ {
		switch b := text[i]; {
		case b == '\\':
			i++
		case b == '"':
			inString = !inString
		case b == ',' && !inString:
			n++
		}
	}
	return n
}

// page returns the part of a list that offset and limit select, unless there is an error. A negative limit is none.
func page[T any](q *request, list []T, err error) ([]T, error) {
	if err != nil {
		return nil, err
	}
	bounds := [...]int{0, -1}
	for i, name := range [...]string{"offset", "limit"} {
		if text := q.query.Get(name); text != "" {
			if bounds[i], err = strconv.Atoi(text); err != nil {
				return nil, rest.Errorf(statusBadRequest, "%s must be a number, and is %.100q.", name, text)
			}
		}
	}
	list = list[min(max(bounds[0], 0), len(list)):]
	if limit := bounds[1]; limit >= 0 && limit < len(list) {
		list = list[:limit]
	}
	if list == nil {
		return []T{}, nil // not null
	}
	return list, nil
}

// verbatim is a result that is not encoded. An empty one is no content.
type verbatim string

func errResponseTooLarge(bytesMax int) error {
	setting := ""
	if bytesMax < rest.ResponseBytesMax {
		setting = " The limit follows http.max.bytes.per.user."
	}
	return rest.Errorf(rest.TooLarge, "The response would have more than %d MiB. Ask for a part, with offset and limit.%s",
		bytesMax>>20, setting)
}

// respond returns the response for what a route's handler has returned.
func respond(result any, err error) rest.Response {
	if err != nil {
		return refusal(err)
	}
	if text, ok := result.(verbatim); ok && text == "" {
		return rest.Response{Status: statusNoContent}
	} else if ok {
		return rest.Response{Status: statusOK, Body: []byte(text)}
	}
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(result); err != nil {
		return refusal(err)
	}
	if body.Len() > rest.ResponseBytesMax {
		return refusal(errResponseTooLarge(rest.ResponseBytesMax))
	}
	return rest.Response{Status: statusOK, Body: bytes.TrimSuffix(body.Bytes(), []byte("\n"))}
}

// refusal returns the response for an error.
func refusal(err error) rest.Response {
	refused, ok := errors.AsType[*rest.Error](err)
	switch {
	case ok:
	case errors.Is(err, coordinator.ErrTooLarge):
		refused = &rest.Error{Code: rest.TooLarge, Message: err.Error()}
	case errors.Is(err, coordinator.ErrFull):
		refused = &rest.Error{Code: rest.NotPermitted, Message: err.Error()}
	default:
		refused = &rest.Error{Code: rest.StoreFailed, Message: err.Error()}
	}
	response := respond(refused, nil)
	response.Status = refused.Status()
	return response
}
