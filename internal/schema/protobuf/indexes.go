package protobuf

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/chronik/chronik/internal/schema"
)

// readingsMax bounds the messages that are tried for one record.
const readingsMax = 100

// TypeAt takes the empty path for the first message, as the wire format does.
func (p *parsed) TypeAt(indexes []int) (schema.Type, error) {
	if len(indexes) == 0 {
		return p.TypeNamed("")
	}
	var found protoreflect.MessageDescriptor
	level := p.file.Messages()
	for _, i := range indexes {
		if i < 0 || i >= level.Len() {
			return nil, fmt.Errorf("the schema has no message at the indexes %.100s", fmt.Sprint(indexes))
		}
		found = level.Get(i)
		level = found.Messages()
	}
	return p.types.messages[found.FullName()], nil
}

// TypeOf returns the type of a record, which is a schema.Ambiguous if its indexes may name several messages. Serializers
// count in three ways:
//
//   - As protoc does, which puts the entry of a map and the message of a group where the field was declared. So do Python's
//     and by default Java's. A stored text has lost those places, unless it spells its entries out.
//   - As the stored text does, like TypeAt. So does Java's with use.latest.version or use.schema.id.
//   - Without any entries. So do JavaScript's, and Java's with normalize.schemas.
func (p *parsed) TypeOf(indexes []int, payload []byte) (schema.Type, error) {
	if len(indexes) == 0 || len(indexes) == 1 && p.implied[""] == 0 {
		return p.TypeAt(indexes)
	}
	found := p.appendReadings(nil, "", p.file.Messages(), indexes, 0)
	switch len(found) {
	case 0:
		return p.TypeAt(indexes)
	case 1:
		return found[0].message, nil
	}
	slices.SortStableFunc(found, func(a, b reading) int { return cmp.Compare(a.rank, b.rank) })
	return found[:min(len(found), readingsMax)].withBestFirst(payload), nil
}

// BesideMaps returns the nested messages of a text whose indexes are in doubt: those below a map, and those above one that have a
// sibling, since the stored text does not say where the map was. It returns none for what is not a valid text.
func BesideMaps(text string) (names []string) {
	defer recoverAs(new(error))
	u, err := parseText("default", text)
	if err != nil {
		return nil
	}
	isMap := func(m *messageProto) bool { return m.GetOptions().GetMapEntry() && !u.entries[m] }
	for _, e := range u.elements {
		parent, ok := e.proto.(*messageProto)
		if !ok || !slices.ContainsFunc(parent.NestedType, isMap) {
			continue
		}
		nested := slices.DeleteFunc(slices.Clone(parent.NestedType), func(m *messageProto) bool { return m.GetOptions().GetMapEntry() })
		if len(nested) == 1 && nested[0] == parent.NestedType[0] {
			continue
		}
		for _, m := range nested {
			names = append(names, realNames(e.name[1:]+"."+m.GetName()))
		}
	}
	return names
}

// rank says how likely it is that an index means a message. Less is likelier. A path has the highest rank of its indexes.
type rank int

const (
	asInText rank = iota
	afterAllImplied
	afterSomeImplied
	// asGroup is for the message of a group, which may have been at any index.
	asGroup
	// withoutEntries and afterOtherEntries contradict the text, which spells its entries out.
	withoutEntries
	afterOtherEntries
)

// appendReadings appends each message of a scope that a path may name. It visits no message twice.
func (p *parsed) appendReadings(found readings, scope protoreflect.FullName, level protoreflect.MessageDescriptors, indexes []int, outer rank) readings {
	var messages []protoreflect.MessageDescriptor
	for i := range level.Len() {
		if d := level.Get(i); !d.IsMapEntry() {
			messages = append(messages, d)
		}
	}
	index, implied, entries := indexes[0], p.implied[scope], level.Len()-len(messages)
	declared := level.Len() - implied
	for n, d := range messages {
		var r rank
		switch shift := index - d.Index(); {
		case index >= level.Len():
			continue
		case d.Index() >= declared:
			r = asGroup
		case shift == 0:
			r = asInText
		case shift == implied:
			r = afterAllImplied
		case shift > 0 && shift < implied:
			r = afterSomeImplied
		case index == n:
			r = withoutEntries
		case index > n && index <= n+entries:
			r = afterOtherEntries
		default:
			continue
		}
		if len(indexes) > 1 {
			found = p.appendReadings(found, d.FullName(), d.Messages(), indexes[1:], max(r, outer))
		} else {
			found = append(found, reading{message: p.types.messages[d.FullName()], rank: max(r, outer)})
		}
	}
	return found
}

// reading is a schema.Type: a message that a record's indexes may name.
type reading struct {
	*message
	rank rank
	// preferred says that a subject of the schema is named after it.
	preferred bool
}

func (r reading) contradictsText() bool { return r.rank >= withoutEntries }

// Validate passes no unknown fields for a reading that contradicts the text, or nearly any payload would pass as one.
func (r reading) Validate(payload []byte) error {
	if err := r.message.Validate(payload); err != nil || !r.contradictsText() || r.knowsAll(payload) {
		return err
	}
	return &schema.FieldError{Reason: fmt.Sprintf("it has fields that the message %.200s lacks", r.Name())}
}

// readings is a schema.Ambiguous: the messages that one path of indexes may name, the likeliest first.
type readings []reading

func (r readings) Name() string   { return r[0].Name() }
func (r readings) Indexes() []int { return r[0].Indexes() }

func (r readings) Types() []schema.Type {
	types := make([]schema.Type, len(r))
	for i, one := range r {
		types[i] = one
	}
	return types
}

func (r readings) Preferring(names []string, payload []byte) schema.Type {
	var named, others readings
	for _, one := range r {
		if slices.Contains(names, one.Name()) {
			one.preferred = true
			named = append(named, one)
		} else {
			others = append(others, one)
		}
	}
	return append(named, others...).withBestFirst(payload)
}

// withBestFirst moves the message that fits a payload best to the front, where it gives the name.
func (r readings) withBestFirst(payload []byte) readings {
	best := r.fitting(payload)[0]
	return slices.Insert(slices.DeleteFunc(r, func(one reading) bool { return one == best }), 0, best)
}

func (r readings) AppendPayload(dst, text []byte) ([]byte, error) {
	return r[0].AppendPayload(dst, text)
}

// Validate passes a payload of any of the messages.
func (r readings) Validate(payload []byte) error {
	if slices.ContainsFunc(r, func(one reading) bool { return one.Validate(payload) == nil }) {
		return nil
	}
	return r[0].Validate(payload)
}

// AppendJSON shows the payload as the first message that fits it, and under schema.OtherKey as each other one.
func (r readings) AppendJSON(dst, payload []byte) ([]byte, error) {
	fitting := r.fitting(payload)
	out, err := fitting[0].AppendJSON(dst, payload)
	if err != nil || len(fitting) == 1 || fitting[0].form != asObject {
		return out, err
	}
	d := decoder{out: out[:len(out)-1], end: len(dst) + schema.JSONBytesMax}
	d.key(schema.OtherKey)
	d.out = append(d.out, '{')
	for _, other := range fitting[1:] {
		d.key(other.Name())
		d.message(other.message, []value{{bytes: payload}})
	}
	d.out = append(d.out, "}}"...)
	return d.result(dst)
}

// fitting returns the messages that know all of a payload's fields, or else those for which it is valid, or else the first.
// Those that contradict the text count only if one of them comes first, and then they hide no other.
func (r readings) fitting(payload []byte) readings {
	var complete, partial readings
	for _, one := range r {
		switch {
		case one.Validate(payload) != nil:
		case one.knowsAll(payload):
			complete = append(complete, one)
		default:
			partial = append(partial, one)
		}
	}
	complete.sortByEvidence(payload)
	partial.sortByEvidence(payload)
	switch {
	case len(complete) > 0 && complete[0].contradictsText():
		return append(complete, partial...)
	case len(complete) > 0:
		return slices.DeleteFunc(complete, reading.contradictsText)
	case len(partial) > 0:
		return partial
	}
	return readings{r[0]}
}

// knowsAll says whether a valid payload has only the message's fields. It does not look into them.
func (m *message) knowsAll(payload []byte) bool {
	for len(payload) > 0 {
		number, _, n := protowire.ConsumeField(payload)
		if m.field(number) == nil {
			return false
		}
		payload = payload[n:]
	}
	return true
}
