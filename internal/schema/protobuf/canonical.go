package protobuf

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/chronik/chronik/internal/schema"
)

// canonical prints what is left of a file in each text that a compiler, a serializer or a registry makes of it. Matches
// compares the rest.
func (p *parsed) canonical() string {
	file := protodesc.ToFileDescriptorProto(p.file)
	elements, _ := elementsOf(file) // it has passed before
	removeAliases(elements)         // those of values depend on their order
	p.removeMissing(file)
	for _, e := range elements {
		switch d := e.proto.(type) {
		case *descriptorpb.FileDescriptorProto:
			sortByName(d.EnumType)
			sortByName(d.Service)
		case *descriptorpb.ServiceDescriptorProto:
			sortByName(d.Method)
		case *messageProto:
			sortByName(d.EnumType)
			d.ReservedRange = joined(d.ReservedRange, 0, func(r *descriptorpb.DescriptorProto_ReservedRange) *int32 { return r.End })
			d.ExtensionRange = joined(d.ExtensionRange, 0, func(r *descriptorpb.DescriptorProto_ExtensionRange) *int32 { return r.End })
		case *descriptorpb.EnumDescriptorProto:
			sortByName(d.Value)
			slices.SortStableFunc(d.Value, func(a, b *descriptorpb.EnumValueDescriptorProto) int {
				return cmp.Compare(a.GetNumber(), b.GetNumber())
			})
			d.ReservedRange = joined(d.ReservedRange, 1, func(r *descriptorpb.EnumDescriptorProto_EnumReservedRange) *int32 { return r.End })
			for _, r := range d.ReservedRange {
				if r.GetEnd() == int32(protowire.MaxValidNumber) { // Confluent's parser takes that for "max"
					r.End = new(int32(math.MaxInt32))
				}
			}
		}
	}
	canonical := printer{normalize: true, canonical: true, extensions: p.types.resolver}
	text, err := canonical.print(file)
	if err != nil {
		return p.normalized
	}
	return text
}

func sortByName[T named](list []T) {
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(a.GetName(), b.GetName()) })
}

// joined sorts ranges, and joins those that touch. gap is 1 if a range includes its end.
func joined[T interface{ GetStart() int32 }](ranges []T, gap int32, end func(T) *int32) (all []T) {
	slices.SortFunc(ranges, func(a, b T) int { return cmp.Compare(a.GetStart(), b.GetStart()) })
	for _, r := range ranges {
		if n := len(all); n > 0 && *end(all[n-1])+gap == r.GetStart() {
			*end(all[n-1]) = *end(r)
		} else {
			all = append(all, r)
		}
	}
	return all
}

// droppable says whether an option can be missing from the text that Confluent's registry makes of a descriptor.
func droppable(o option) bool {
	switch o.name {
	case "debug_redact", "declaration", "deprecated_legacy_json_field_conflicts", "edition_defaults", "feature_support", "lazy",
		"retention", "targets", "unverified_lazy", "verification", "weak":
		return true
	}
	return strings.HasPrefix(o.name, "(")
}

// Matches says whether a producer that sends this schema may use the id of a stored one that has the same canonical form.
//
// Their custom options must be equal, but a descriptor also matches a text that has none of a package's, as Confluent's
// registry drops them. Unless the producer asks to normalize, each enum must have the same default, and the entries of
// maps the same places wherever both texts spell them out. A map<> says nothing of its entry's place.
func (p *parsed) Matches(stored schema.Schema, normalize bool) bool {
	s, ok := stored.(*parsed)
	if !ok || !normalize && (!maps.Equal(p.defaults(), s.defaults()) || p.contradicts(s)) {
		return false
	}
	own, kept := p.droppableValues(!p.fromDescriptor), s.droppableValues(!p.fromDescriptor)
	if p.fromDescriptor {
		maps.DeleteFunc(own, func(group string, _ optionValues) bool { return kept[group] == nil })
	}
	return maps.EqualFunc(own, kept, maps.Equal)
}

// CountsAs takes a producer that normalizes a text for Java's, which then counts no entries. See TypeOf.
func (p *parsed) CountsAs(stored schema.Schema, normalize bool) bool {
	s, ok := stored.(*parsed)
	switch {
	case !ok:
		return false
	case !normalize:
		return maps.Equal(p.entriesBefore(), s.entriesBefore())
	}
	return p.fromDescriptor || len(s.entriesBefore()) == 0
}

// entriesBefore counts the entries of maps that are spelled out above each message that has any.
func (p *parsed) entriesBefore() map[protoreflect.FullName]int {
	counts := map[protoreflect.FullName]int{}
	eachMessage(p.file.Messages(), func(parent protoreflect.MessageDescriptor) {
		entries := 0
		for i := range parent.Messages().Len() - p.implied[parent.FullName()] {
			if d := parent.Messages().Get(i); d.IsMapEntry() {
				entries++
			} else if entries > 0 {
				counts[d.FullName()] = entries
			}
		}
	})
	return counts
}

// contradicts says whether two texts give a message different indexes, though neither has a map<> beside it.
func (p *parsed) contradicts(other *parsed) (found bool) {
	own, others := p.entriesBefore(), other.entriesBefore()
	eachMessage(p.file.Messages(), func(d protoreflect.MessageDescriptor) {
		name := d.FullName()
		found = found || own[name] != others[name] && !p.impliesEntry(name.Parent()) && !other.impliesEntry(name.Parent())
	})
	return found
}

// impliesEntry says whether a message has a map whose entry is not spelled out.
func (p *parsed) impliesEntry(name protoreflect.FullName) bool {
	for i := range p.implied[name] {
		if nested := p.own(name).descriptor.Messages(); nested.Get(nested.Len() - 1 - i).IsMapEntry() {
			return true
		}
	}
	return false
}

// defaults returns the default of each enum in which it need not be zero.
func (p *parsed) defaults() map[protoreflect.FullName]protoreflect.EnumNumber {
	defaults := map[protoreflect.FullName]protoreflect.EnumNumber{}
	add := func(enums protoreflect.EnumDescriptors) {
		for i := range enums.Len() {
			if e := enums.Get(i); e.IsClosed() {
				defaults[e.FullName()] = e.Values().Get(0).Number()
			}
		}
	}
	add(p.file.Enums())
	eachMessage(p.file.Messages(), func(d protoreflect.MessageDescriptor) { add(d.Enums()) })
	return defaults
}

// optionValues is a set of the values within options, each as a hash of its path and its text.
type optionValues map[[sha256.Size]byte]bool

// droppableValues returns the options that the canonical form leaves out, by their package or else their name. Without all,
// it omits those that a serializer's descriptor never shows: the undeclared ones, and those that protoc keeps only in the source.
func (p *parsed) droppableValues(all bool) map[string]optionValues {
	groups := map[string]optionValues{}
	add := func(group, element string, options []option) {
		if groups[group] == nil {
			groups[group] = optionValues{}
		}
		groups[group].add(sha256.Sum256([]byte(realNames(element))), options)
	}
	reader := printer{normalize: true, extensions: p.types.resolver}
	elements, _ := elementsOf(protodesc.ToFileDescriptorProto(p.file))
	for _, e := range elements {
		options := slices.DeleteFunc(reader.options(e.proto), func(o option) bool { return !droppable(o) })
		if !all {
			options = withoutSourceOnly(options)
		}
		byGroup := map[string][]option{}
		for _, o := range options {
			group := o.name
			if group[0] == '(' {
				group = group[:max(strings.LastIndexByte(group, '.'), 1)]
			}
			byGroup[group] = append(byGroup[group], o)
		}
		for group, options := range byGroup {
			add(group, e.name, options)
		}
	}
	if all {
		for name, options := range p.undeclared {
			add("", name, options)
		}
	}
	return groups
}

func withoutSourceOnly(options []option) []option {
	options = slices.DeleteFunc(options, func(o option) bool { return o.sourceOnly })
	for i, o := range options {
		options[i].items = withoutSourceOnly(o.items)
	}
	return options
}

// add gives (a).b = 1 the same path as (a) = { b: 1 }, and the items of a list those of a repeated field.
func (v optionValues) add(parent [sha256.Size]byte, options []option) {
	earlier := map[string]int{}
	for _, o := range options {
		items := []option{o}
		if o.text == "[]" {
			items = o.items
		}
		path := parent
		for part := range strings.FieldsFuncSeq(o.name, func(r rune) bool { return strings.ContainsRune(".()[]", r) }) {
			path = sha256.Sum256(append(path[:], part...))
		}
		for _, item := range items {
			at := path
			if n := earlier[o.name]; n > 0 {
				at = sha256.Sum256(fmt.Append(path[:], "#", n))
			}
			earlier[o.name]++
			if len(item.items) > 0 {
				v.add(at, item.items)
			} else {
				v[sha256.Sum256(append(at[:], "="+item.text...))] = true
			}
		}
	}
}
