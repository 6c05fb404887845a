package differential

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// requestBuilder builds requests for one broker from a scenario's notation.
type requestBuilder struct {
	*brokerConn
	unique string // what @NAME begins with: no other scenario's names do
}

// request is a step's body as a request in a version.
func (f *requestBuilder) request(api, version int16, body any) (kmsg.Request, error) {
	request := kmsg.RequestForKey(api)
	request.SetVersion(version)
	if err := f.fill(reflect.ValueOf(request).Elem(), body); err != nil {
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(api), err)
	}
	return request, nil
}

// fillTopic applies a step that creates a topic. Fields that the step omits keep their values.
func (f *requestBuilder) fillTopic(topic *kmsg.CreateTopicsRequestTopic, s step) error {
	topic.Topic = f.named(s.topic)
	v := reflect.ValueOf(topic).Elem()
	for _, m := range s.body.(object) {
		if err := f.fill(v.FieldByName(m.name), m.value); err != nil {
			return err
		}
	}
	return nil
}

// fill sets what a value says; the rest keeps kmsg's defaults.
func (f *requestBuilder) fill(target reflect.Value, value any) error {
	switch value := value.(type) {
	case object:
		return f.fillFields(target, value)
	case []any:
		if target.Kind() != reflect.Slice {
			return errors.New("is no array")
		}
		all := reflect.MakeSlice(target.Type(), len(value), len(value))
		for i, v := range value {
			if err := f.fill(all.Index(i), v); err != nil {
				return err
			}
		}
		target.Set(all)
		return nil
	default:
		return f.fillScalar(target, value.(scalar))
	}
}

// fillFields fills a struct, or encodes one as bytes: a record batch or a member's subscription.
func (f *requestBuilder) fillFields(target reflect.Value, fields object) error {
	switch target.Kind() {
	case reflect.Slice:
		data, err := f.encoded(fields)
		target.SetBytes(data)
		return err
	case reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return f.fillFields(target.Elem(), fields)
	default:
	}
	if _, whole := target.Addr().Interface().(kmsg.Request); !whole {
		if element, ok := target.Addr().Interface().(interface{ Default() }); ok {
			element.Default()
		}
	}
	for _, m := range fields {
		field := target.FieldByName(m.name)
		if !field.IsValid() {
			return fmt.Errorf("%s has no field %s", target.Type().Name(), m.name)
		}
		if err := f.fillField(field, m); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
	}
	f.identify(target)
	return nil
}

// fillField tells the bytes of a classic member's assignment from those of its subscription, which
// have fields of the same names.
func (f *requestBuilder) fillField(target reflect.Value, m field) error {
	fields, isObject := m.value.(object)
	if !isObject || m.name != "MemberAssignment" {
		return f.fill(target, m.value)
	}
	var assignment kmsg.ConsumerMemberAssignment
	err := f.fillFields(reflect.ValueOf(&assignment).Elem(), fields)
	target.SetBytes(assignment.AppendTo(nil))
	return err
}

// identify sets a topic's id from its name, for requests whose newer versions use ids.
func (f *requestBuilder) identify(target reflect.Value) {
	name, id := target.FieldByName("Topic"), target.FieldByName("TopicID")
	if name.IsValid() && id.IsValid() && name.Kind() == reflect.String && id.IsZero() {
		id.Set(reflect.ValueOf(f.topics[name.String()]))
	}
}

func (f *requestBuilder) fillScalar(target reflect.Value, value scalar) error {
	if !value.quoted {
		switch {
		case value.text == "null":
			target.SetZero()
			return nil
		case strings.HasPrefix(value.text, "$"):
			return f.refer(target, value.text[1:])
		}
	}
	text := value.text
	if !value.quoted {
		text = f.named(text)
	}
	switch target.Kind() {
	case reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return f.fillScalar(target.Elem(), value)
	case reflect.String:
		target.SetString(text)
	case reflect.Bool:
		target.SetBool(text == "true")
	case reflect.Slice:
		target.SetBytes([]byte(strings.ReplaceAll(text, `\0`, "\x00")))
	case reflect.Array: // a topic's id
		id := f.topics[text]
		if id == ([16]byte{}) {
			copy(id[:], text)
		}
		target.Set(reflect.ValueOf(id))
	case reflect.Float64:
		n, err := strconv.ParseFloat(text, 64)
		target.SetFloat(n)
		return err
	case reflect.Uint16:
		n, err := strconv.ParseUint(text, 10, 16)
		target.SetUint(n)
		return err
	default:
		n, err := strconv.ParseInt(text, 10, target.Type().Bits())
		target.SetInt(n)
		return err
	}
	return nil
}

// named replaces the @ in a name with the scenario's unique prefix.
func (f *requestBuilder) named(word string) string { return strings.Replace(word, "@", f.unique, 1) }

// refer takes a value out of an earlier answer: STEP.FIELD.INDEX.FIELD, and zero where the
// answer has none.
func (f *requestBuilder) refer(target reflect.Value, path string) error {
	parts := strings.Split(path, ".")
	response, known := f.answers[parts[0]]
	if !known {
		return fmt.Errorf("no step is called %s", parts[0])
	}
	if response == nil {
		target.SetZero()
		return nil
	}
	found := reflect.ValueOf(response).Elem()
	for _, part := range parts[1:] {
		if i, err := strconv.Atoi(part); err == nil {
			if i >= found.Len() {
				target.SetZero()
				return nil
			}
			found = found.Index(i)
			continue
		}
		if found = found.FieldByName(part); !found.IsValid() {
			return fmt.Errorf("%T has no %s", response, path)
		}
	}
	if target.Kind() == reflect.Pointer && found.Kind() != reflect.Pointer {
		target.Set(reflect.New(target.Type().Elem()))
		target = target.Elem()
	}
	if !found.CanConvert(target.Type()) {
		return fmt.Errorf("%s is a %s, not a %s", path, found.Type(), target.Type())
	}
	target.Set(found.Convert(target.Type()))
	return nil
}

// encoded encodes a record batch if the fields include NumRecords, and otherwise a member's subscription.
func (f *requestBuilder) encoded(fields object) ([]byte, error) {
	for _, m := range fields {
		if m.name == "NumRecords" {
			return f.batch(fields)
		}
	}
	var subscription kmsg.ConsumerMemberMetadata
	err := f.fillFields(reflect.ValueOf(&subscription).Elem(), fields)
	return subscription.AppendTo(nil), err
}

// batch is a batch of small records with a right length and checksum, and all else as the
// scenario wants it.
func (f *requestBuilder) batch(fields object) ([]byte, error) {
	b := rawkafka.EmptyBatch()
	b.LastOffsetDelta = -1
	if err := f.fillFields(reflect.ValueOf(&b).Elem(), fields); err != nil {
		return nil, err
	}
	if b.LastOffsetDelta == -1 {
		b.LastOffsetDelta = b.NumRecords - 1
	}
	return rawkafka.EncodeBatch(b, []byte("value")), nil
}
