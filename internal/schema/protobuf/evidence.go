package protobuf

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// weighedMax bounds the values of a payload that count as evidence.
const weighedMax = 1000

// evidence is what speaks against a payload being a message for which it is valid.
type evidence struct {
	// odd counts the values, at any depth, that a producer of the message would hardly write.
	odd int
	// lacking counts the message's own fields that the payload does not have.
	lacking int
	weighed int
}

// sortByEvidence orders messages for which a payload is valid. A subject's name counts most, then a text that spells its
// entries out, and then the payload. Without any evidence the order stays.
func (r readings) sortByEvidence(payload []byte) {
	if len(r) < 2 {
		return
	}
	against := map[*message]evidence{}
	for _, one := range r {
		var e evidence
		e.lacking = e.weigh(one.message, payload)
		against[one.message] = e
	}
	slices.SortStableFunc(r, func(a, b reading) int {
		x, y := against[a.message], against[b.message]
		return cmp.Or(trueFirst(a.preferred, b.preferred), trueFirst(!a.contradictsText(), !b.contradictsText()),
			cmp.Compare(x.odd, y.odd), cmp.Compare(x.lacking, y.lacking))
	})
}

func trueFirst(a, b bool) int { return cmp.Compare(protowire.EncodeBool(b), protowire.EncodeBool(a)) }

// weigh counts the odd values of a valid payload, and returns how many fields it lacks, apart from the members of oneofs.
// It relies on serializers writing the values of a field together.
func (e *evidence) weigh(m *message, data []byte) (lacking int) {
	for _, f := range m.fields {
		if f.oneof == nil {
			lacking++
		}
	}
	for previous := (*field)(nil); len(data) > 0 && e.weighed < weighedMax; e.weighed++ {
		var v value
		v, data = m.cutValue(data)
		f := v.field
		if f != unknownField && f != previous && f.oneof == nil {
			lacking--
		}
		if f == unknownField || f == previous && !f.repeated || v.isOdd() {
			e.odd++
		} else if f.message != nil {
			e.weighed++ // before its own values, so that the bound also holds for the depth
			e.weigh(f.message, v.bytes)
		}
		previous = f
	}
	return lacking
}

// isOdd says whether a value is a zero that serializers leave out, a string that is no text, or a number beyond its type.
func (v value) isOdd() bool {
	d := v.field.descriptor
	switch {
	case v.many:
		return false
	case v.bits == 0 && len(v.bytes) == 0:
		return !v.field.repeated && !d.HasPresence() && !d.ContainingMessage().IsMapEntry()
	}
	switch v.field.kind {
	case protoreflect.StringKind:
		return !utf8.Valid(v.bytes) || bytes.ContainsFunc(v.bytes, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' })
	case protoreflect.BoolKind:
		return v.bits > 1
	case protoreflect.EnumKind:
		return d.Enum().Values().ByNumber(protoreflect.EnumNumber(v.bits)) == nil
	case protoreflect.Int32Kind:
		return int64(v.bits) != int64(int32(v.bits))
	case protoreflect.Uint32Kind, protoreflect.Sint32Kind:
		return v.bits > math.MaxUint32
	default:
		return false
	}
}
