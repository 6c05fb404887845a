package controller

import (
	"bytes"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
)

func reading(topic string) acl.Binding {
	return acl.Binding{Type: acl.Topic, Name: topic, Pattern: acl.Literal, Principal: "User:a", Host: "*",
		Operation: acl.Read, Permission: acl.Allow}
}

func everyACL(name *string) acl.Filter {
	return acl.Filter{Type: acl.AnyResource, Name: name, Pattern: acl.AnyPattern, Operation: acl.AnyOperation,
		Permission: acl.AnyPermission}
}

func exactly(b acl.Binding) acl.Filter {
	return acl.Filter{Type: b.Type, Name: &b.Name, Pattern: b.Pattern, Principal: &b.Principal, Host: &b.Host,
		Operation: b.Operation, Permission: b.Permission}
}

func TestACLsAreCreatedIndependently(t *testing.T) {
	c := newCluster(t, 0)
	for range 2 {
		errs := must[ACLsCreated](c, CreateACLs{[]acl.Binding{reading("a"), reading("a"), reading(""),
			reading(strings.Repeat("n", nameBytesMax+1))}}).Errs
		if errs[0] != nil || errs[1] != nil || c.image.ACLs.Len() != 1 || !c.image.ACLs.Has(reading("a")) {
			t.Errorf("%v, and %d ACLs", errs, c.image.ACLs.Len())
		}
		fails(t, errs[2], kerr.InvalidRequest, "empty")
		fails(t, errs[3], kerr.InvalidRequest, "bytes")
	}
}

// A filter that is answered by a lookup deletes the same ACLs as a comparison with every ACL would.
func TestFiltersDeleteWhatTheyMatch(t *testing.T) {
	all := []acl.Binding{reading("*"), reading("a"), reading("a"), reading("a"), reading("ab")}
	all[2].Operation, all[3].Pattern = acl.Write, acl.Prefixed
	full := newCluster(t, 0)
	must[ACLsCreated](full, CreateACLs{all})
	filter := rapid.Custom(func(t *rapid.T) acl.Filter {
		f := exactly(reading("a"))
		f.Name = rapid.SampledFrom([]*string{new("a"), new("ab"), new("c"), nil}).Draw(t, "name")
		f.Pattern = rapid.SampledFrom([]acl.Pattern{acl.Literal, acl.Prefixed, acl.Match, acl.AnyPattern, 9}).Draw(t, "pattern")
		f.Operation = rapid.SampledFrom([]acl.Operation{acl.Read, acl.AnyOperation}).Draw(t, "operation")
		return f
	})
	rapid.Check(t, func(t *rapid.T) {
		c, filters := &cluster{t: t, image: full.image}, rapid.SliceOfN(filter, 1, 3).Draw(t, "filters")
		left := slices.Clone(all)
		for i, got := range must[ACLsDeleted](c, DeleteACLs{filters}).Filters {
			want := slices.DeleteFunc(slices.Clone(all), func(b acl.Binding) bool { return !filters[i].Matches(b) })
			if !slices.Equal(got.Bindings, want) || (got.Err != nil) != (filters[i].Pattern == 9) {
				t.Fatalf("filter %d: %+v, want %v", i, got, want)
			}
			left = slices.DeleteFunc(left, filters[i].Matches)
		}
		if got := slices.Collect(c.image.ACLs.All()); !slices.Equal(got, left) {
			t.Fatalf("%v are left, want %v", got, left)
		}
	})
}

func TestOneCommandChangesOnlySoMuch(t *testing.T) {
	var bindings []acl.Binding
	var each []acl.Filter
	for n := range changesMax + 1 {
		bindings = append(bindings, reading(strconv.Itoa(n)))
		each = append(each, exactly(bindings[n]))
	}
	long := reading(strings.Repeat("n", nameBytesMax))
	image := &meta.Image{Version: meta.Newest, ACLs: acl.Set{}.With(append(bindings, long), nil)}
	f := func(command Command, code *kerr.Error, words string) {
		t.Helper()
		_, _, err := command.Decide(image, Env{})
		fails(t, err, code, words)
	}
	f(CreateACLs{bindings}, kerr.PolicyViolation, "may have 10000")
	f(AlterQuotas{Entries: make([]QuotaEntry, changesMax+1)}, kerr.PolicyViolation, "may have 10000")
	f(AlterCredentials{make([]CredentialChange, changesMax+1)}, kerr.PolicyViolation, "may have 10000")
	f(DeleteACLs{[]acl.Filter{everyACL(nil)}}, kerr.InvalidRequest, "more than 10000")
	f(DeleteACLs{slices.Repeat([]acl.Filter{exactly(long)}, 100)}, kerr.InvalidRequest, "bytes")
	elsewhere := everyACL(nil)
	elsewhere.Host = new("192.0.2.1")
	f(DeleteACLs{slices.Repeat([]acl.Filter{elsewhere}, 200)}, kerr.PolicyViolation, "at most 50")
	if _, _, err := (DeleteACLs{slices.Repeat([]acl.Filter{everyACL(new("x"))}, changesMax)}).Decide(image, Env{}); err != nil {
		t.Errorf("filters of one name are compared with other ACLs: %v", err)
	}
	if records, _, err := (DeleteACLs{each[1:]}).Decide(image, Env{}); err != nil || len(records) != changesMax {
		t.Errorf("%d deleted: %v", len(records), err)
	}
}

func TestCredentialsAreAltered(t *testing.T) {
	c := newCluster(t, 0)
	good := CredentialChange{User: "a", Mechanism: credential.SHA256, Salt: []byte{1}, StoredKey: []byte{2},
		ServerKey: []byte{3}, Iterations: 4096}
	alter := func(changes ...CredentialChange) []*wire.Error {
		return must[CredentialsAltered](c, AlterCredentials{changes}).Errs
	}
	f := func(code *kerr.Error, words string, spoil func(*CredentialChange)) {
		t.Helper()
		bad := good
		spoil(&bad)
		fails(t, alter(bad)[0], code, words)
	}
	f(kerr.UnacceptableCredential, "Username", func(c *CredentialChange) { c.User = "" })
	f(kerr.UnsupportedSaslMechanism, "mechanism", func(c *CredentialChange) { c.Mechanism = 3 })
	f(kerr.UnacceptableCredential, "few", func(c *CredentialChange) { c.Iterations = 4095 })
	f(kerr.UnacceptableCredential, "many", func(c *CredentialChange) { c.Iterations = 16385 })
	f(kerr.UnacceptableCredential, "Salt must", func(c *CredentialChange) { c.Salt = make([]byte, saltBytesMax+1) })
	f(kerr.UnacceptableCredential, "password", func(c *CredentialChange) { c.StoredKey = nil })
	f(kerr.ResourceNotFound, "not exist", func(c *CredentialChange) { c.Remove = true })
	if len(c.image.Users.Names()) > 0 || c.image.Users.Seed() != nil {
		t.Fatal("what was refused has left something")
	}
	other := good
	other.User = "b"
	fails(t, alter(other, good, other)[0], kerr.DuplicateResource, "twice")
	got, _ := c.image.Users.Credential("a", credential.SHA256)
	seed := c.image.Users.Seed()
	if !reflect.DeepEqual(got, credential.SCRAM{Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}, Iterations: 4096}) ||
		len(seed) != 32 {
		t.Errorf("credential %#v, seed %x", got, seed)
	}
	alter(CredentialChange{User: "a", Mechanism: credential.SHA256, Remove: true})
	if len(c.image.Users.Names()) > 0 || !bytes.Equal(c.image.Users.Seed(), seed) {
		t.Errorf("users %v, seed %x", c.image.Users.Names(), c.image.Users.Seed())
	}
}

func TestQuotasAreAltered(t *testing.T) {
	c := newCluster(t, 0)
	set := func(key string, rate float64) QuotaOp { return QuotaOp{Key: key, RateBits: math.Float64bits(rate)} }
	entry := func(entity []EntityPart, ops ...QuotaOp) QuotaEntry { return QuotaEntry{entity, ops} }
	f := func(words string, entries ...QuotaEntry) {
		t.Helper()
		fails(t, must[QuotasAltered](c, AlterQuotas{Entries: entries}).Errs[0], kerr.InvalidRequest, words)
	}
	pair, address := []EntityPart{{"user", new("a")}, {"client-id", nil}}, []EntityPart{{"ip", new("::ffff:192.0.2.1")}}
	good, connections := set("request_percentage", 0.5), set("connection_creation_rate", 7)
	f("empty", entry(nil, good))
	f("planet", entry([]EntityPart{{"planet", nil}}, good))
	f("Empty user", entry([]EntityPart{{"user", new("")}}, good))
	f("combination", entry(slices.Concat(pair, address), good))
	f("not a valid IP", entry([]EntityPart{{"ip", new("host")}}, connections))
	f("duplicate entity", entry(address, connections), entry([]EntityPart{{"ip", new("192.0.2.1")}}))
	f("duplicate entity", entry([]EntityPart{{"ip", new("fe80::1%eth0")}}), entry([]EntityPart{{"ip", new("[fe80::1]")}}))
	f("Duplicate quota key", entry(pair, good, good))
	f("key speed", entry(pair, good, set("speed", 1)))
	f("key connection", entry(pair, connections))
	f("key request", entry(address, good))
	f("greater than 0", entry(pair, set("request_percentage", 0)))
	f("greater than 0", entry(pair, set("request_percentage", math.NaN())))
	f("too large", entry(pair, set("request_percentage", math.Inf(1))))
	f("too large", entry(address, set("connection_creation_rate", 1<<31)))
	f("fractional", entry(pair, set("producer_byte_rate", 1.5)))
	both := []QuotaEntry{entry(pair, good), entry(address, connections)}
	must[QuotasAltered](c, AlterQuotas{Entries: both, ValidateOnly: true})
	if c.image.Quotas.Len() > 0 {
		t.Fatalf("what was refused or only validated has left %v", c.image.Quotas)
	}
	want := map[quota.Entity]quota.Limits{
		{User: quota.Name{Kind: quota.Named, Text: "a"},
			Client: quota.Name{Kind: quota.Default}}: {quota.RequestPercentage: {Rate: 0.5, Set: true}},
		{IP: quota.Name{Kind: quota.Named,
			Text: "192.0.2.1"}}: {quota.ConnectionCreationRate: {Rate: 7, Set: true}},
	}
	must[QuotasAltered](c, AlterQuotas{Entries: both})
	got := make(map[quota.Entity]quota.Limits)
	for e := range c.image.Quotas.Having(quota.Entity{}) {
		got[e] = c.image.Quotas.Get(e)
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	removal := entry(pair, QuotaOp{Key: good.Key, Remove: true}, QuotaOp{Key: "speed", Remove: true})
	must[QuotasAltered](c, AlterQuotas{Entries: []QuotaEntry{removal}})
	if c.image.Quotas.Len() != 1 {
		t.Errorf("%v are left", c.image.Quotas)
	}
}

// Restore points and their restore rely on secrets being stored only for single brokers. No refusal quotes one.
func TestSecretsCannotBeAlteredForAllBrokers(t *testing.T) {
	c := newCluster(t, 1)
	names := []string{"unknown.password", "listener.name.a.plain.sasl.jaas.config"}
	for _, d := range slices.Concat(settings.Broker(), settings.Process()) {
		if d.Sensitive || d.Type == settings.Password {
			names = append(names, d.Name, settings.ListenerName("a", d.Name))
		}
	}
	for _, name := range names {
		for _, op := range []ConfigOpType{SetConfig, AppendConfig} {
			altered := AlterResource{Resource: meta.Resource{Type: meta.BrokerResource}, Ops: []ConfigOp{{name, op, new("sesame")}}}
			if err := must[AlterConfigsResult](c, AlterConfigs{Resources: []AlterResource{altered}}).Resources[0].Err; err == nil ||
				strings.Contains(err.Message, "sesame") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// This is the longest that a DeleteACLs holds up the quorum's leader.
func BenchmarkMostComparisonsOfADeletion(b *testing.B) {
	var bindings []acl.Binding
	for n := range 100_000 {
		bindings = append(bindings, reading(strconv.Itoa(n)))
	}
	image := &meta.Image{Version: meta.Newest, ACLs: acl.Set{}.With(bindings, nil)}
	command := DeleteACLs{slices.Repeat([]acl.Filter{everyACL(new("12345"))}, comparisonsMax/len(bindings))}
	for b.Loop() {
		if records, _, err := command.Decide(image, Env{}); err != nil || len(records) != 1 {
			b.Fatal(len(records), err)
		}
	}
}
