package registry

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

// wantFound checks that a look-up and a registration both give an id, and that neither adds a version.
func (h *harness) wantFound(subject string, s rest.Schema, id int32) {
	h.t.Helper()
	before := h.Stats()
	h.same([]any{ok(h.Lookup(h.ctx, subject, s, false, false)).ID, h.register(subject, s).ID, h.Stats()}, []any{id, id, before})
}

func protobuf(text string, references ...rest.Reference) rest.Schema {
	return rest.Schema{Type: schema.Protobuf, Text: `syntax = "proto3"; ` + text, References: references}
}

func TestASchemaThatSpellsOutItsReferencesIsFound(t *testing.T) {
	h := start(t)
	h.register("money", avro("Money", "cents:long"))
	h.wantRegistered("a", referring("Invoice", "Money", "money", 1), 2, 1)
	inlined := func(money rest.Schema) rest.Schema {
		return rest.Schema{Text: `{"type":"record","name":"Invoice","fields":[{"name":"f","type":` + money.Text + `}]}`}
	}
	h.wantFound("a", inlined(avro("Money", "cents:long")), 2)
	h.refused(errorOf(h.Lookup(h.ctx, "a", inlined(avro("Money", "cents:int")), false, false)), rest.SchemaNotFound)

	// The other way round, the user wants the references.
	h.wantRegistered("b", inlined(avro("Money", "cents:long")), 3, 1)
	h.wantRegistered("b", referring("Invoice", "Money", "money", 1), 2, 2)
	h.wantFound("b", spaced(inlined(avro("Money", "cents:long"))), 3)
}

func TestADescriptorFindsItsImportedText(t *testing.T) {
	h := start(t)
	ok(h.load(false, at(protobuf(`option java_package = "x.y"; option java_multiple_files = true; message Order {}`), "a", 1, 7)))
	descriptor := ok(proto.Marshal(&descriptorpb.FileDescriptorProto{
		Name: new("order.proto"), Syntax: new("proto3"), MessageType: []*descriptorpb.DescriptorProto{{Name: new("Order")}},
		Options: &descriptorpb.FileOptions{JavaPackage: new("x.y"), JavaMultipleFiles: new(true)},
	}))
	h.wantFound("a", rest.Schema{Type: schema.Protobuf, Text: base64.StdEncoding.EncodeToString(descriptor)}, 7)
	h.wantRegistered("a", protobuf(`option java_package = "x.z"; option java_multiple_files = true; message Order {}`), 8, 2)
}

func TestEachSpellingKeepsItsOwnID(t *testing.T) {
	h := start(t)
	one, other := rest.Schema{Text: `{"type":"int","a":1,"b":2}`}, rest.Schema{Text: `{"type":"int","b":2,"a":1}`}
	ok(h.load(false, at(one, "a", 1, 1), at(other, "a", 2, 2)))
	h.wantFound("a", spaced(one), 1)
	h.wantFound("a", spaced(other), 2)
	ok(h.DeleteVersion(h.ctx, "a", 1, false))
	h.wantFound("a", one, 2)

	// After a deletion, a user may choose another spelling.
	h.register("b", one)
	ok(h.DeleteSubject(h.ctx, "b", false))
	h.same(h.register("b", other).Text, other.Text)
}

func TestAReferenceMayNameAnotherSpellingOfItsTarget(t *testing.T) {
	h := start(t)
	order := func(version int32) rest.Schema {
		return protobuf(`import "money.proto"; message Order { Money net = 1; }`, rest.Reference{Name: "money.proto", Subject: "money", Version: version})
	}
	money := protobuf(`option java_package = "x"; option go_package = "y"; message Money {}`)
	ok(h.load(false,
		at(money, "money", 1, 1), at(protobuf(`option go_package = "y"; option java_package = "x"; message Money {}`), "money", 2, 2),
		at(protobuf(`message Money { int64 cents = 1; }`), "money", 3, 3), at(withMetadata(money, `"owner":"x"`), "money", 4, 4),
		at(order(1), "a", 1, 5)))
	h.wantFound("a", order(2), 5)
	for _, version := range []int32{3, 4} {
		h.refused(errorOf(h.Lookup(h.ctx, "a", order(version), false, false)), rest.SchemaNotFound)
	}
}

func TestAnotherContextAnswersOnlyWithAnIDThatConsumersResolveToIt(t *testing.T) {
	h := start(t)
	lookUp := func(s rest.Schema) (rest.Schema, error) {
		return h.InAnyContext(h.ctx, "a", func(ctx context.Context, subject string) (rest.Schema, error) {
			return h.Lookup(ctx, subject, s, false, false)
		})
	}
	h.register(":.eu:a", avro("R"))
	h.register(":.eu:leaf", avro("L"))
	h.configure(":.eu:a", stored.Config{Level: stored.None})
	h.register(":.eu:a", referring("M", "L", "leaf", 1))
	h.same(ok(lookUp(avro("R"))).Subject, ":.eu:a")
	h.same(ok(lookUp(referring("M", "L", "leaf", 1))).ID, int32(3))
	h.refused(errorOf(lookUp(avro("Other"))), rest.SubjectNotFound)

	h.wantRegistered("a", avro("Default"), 1, 1)
	h.refused(errorOf(lookUp(avro("R"))), rest.SchemaNotFound) // its id, 1, now means Default
	h.same(ok(lookUp(referring("M", "L", "leaf", 1))).ID, int32(3))
}

func TestASchemaOfRelease04KeepsItsIDAndItsGUID(t *testing.T) {
	const confluents = "5bf54e8b-6d10-02fa-93d9-d34a7ace1244"
	h := start(t)
	s := withMetadata(rest.Schema{Text: `"int"`}, `"owner":"x"`)
	old := at(s, "a", 1, 7)
	old.Schema.GUID = stored.GUID(md5.Sum([]byte(`"int"ownerx`))).String()
	ok(h.load(false, old))
	h.same(ok(h.ByGUID(h.ctx, confluents, nil)).GUID, old.Schema.GUID)
	h.wantRegistered("b", s, 7, 1)
	h.purge("a")
	h.reload()
	for _, guid := range []string{confluents, old.Schema.GUID} {
		h.same(ok(h.ByGUID(h.ctx, guid, nil)).ID, int32(7))
	}
	h.same(h.register(":.new:a", s).GUID, confluents)
}

// orderDescriptor is what confluent-kafka 2.16.2 for Python has sent for orderText.
const (
	orderText       = `message Order { map<string, string> tags = 1; message Paid { int64 paid = 1; } message Refunded { int64 refunded = 1; } }`
	orderDescriptor = "CgtvcmRlci5wcm90byKIAQoFT3JkZXISHgoEdGFncxgBIAMoCzIQLk9yZGVyLlRhZ3NFbnRyeRorCglUYWdzRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVl" +
		"GAIgASgJOgI4ARoUCgRQYWlkEgwKBHBhaWQYASABKAMaHAoIUmVmdW5kZWQSEAoIcmVmdW5kZWQYASABKANiBnByb3RvMw=="
)

func TestAProducerThatCountsTheEntriesOfMapsFindsTheTextAndRegistersItsOwn(t *testing.T) {
	h := start(t)
	text, python := protobuf(orderText), rest.Schema{Type: schema.Protobuf, Text: orderDescriptor}
	lookUp := func(subject string, s rest.Schema, normalize bool) int32 {
		return ok(h.Lookup(h.ctx, subject, s, normalize, false)).ID
	}
	h.configure("", stored.Config{Level: stored.FullTransitive})
	h.wantRegistered("a", text, 1, 1)
	h.same([]int32{lookUp("a", python, false), lookUp("a", python, true)}, []int32{1, 1})
	require.NoError(t, h.SetMode(h.ctx, "a", stored.ReadOnly, false))
	h.wantFound("a", python, 1)
	require.NoError(t, h.SetMode(h.ctx, "a", stored.ReadWrite, false))
	h.wantRegistered("a", python, 2, 2)
	h.wantFound("a", python, 2)
	h.wantFound("a", protobuf(strings.Replace(orderText, "paid = 1", `paid = 1 [json_name = "paid"]`, 1)), 1)

	// Java sends the descriptor as a text. If it normalizes, it counts no entries.
	java := rest.Schema{Type: schema.Protobuf, Text: h.register("b", python).Text}
	h.same([]int32{lookUp("b", text, false), lookUp("b", java, false), lookUp("b", java, true)}, []int32{2, 2, 2})
	normalized := func(s rest.Schema) int32 {
		got, _, err := h.Register(h.ctx, "b", s, true)
		return ok(got, err).Version
	}
	h.same([]int32{normalized(python), normalized(java), normalized(java)}, []int32{1, 2, 2})
	h.same([]int32{lookUp("b", java, false), lookUp("b", java, true)}, []int32{2, 1})
}
