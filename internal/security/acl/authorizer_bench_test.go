package acl

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// writer is somebody who is allowed to write to a topic.
type writer struct {
	who   Subject
	topic string
}

// shape is a way in which many bindings differ from each other.
type shape struct {
	name string
	nth  func(i int) (Binding, writer)
}

func shapes() []shape {
	service := func(i int) Subject {
		return Subject{Principal: user(fmt.Sprintf("CN=service-%d,OU=platform,O=example", i)), Host: alice().Host}
	}
	from := func(address netip.Addr, host string) (Binding, writer) {
		return rule(Allow, Write, "orders").from(host), writer{Subject{Principal: user("alice"), Host: address}, "orders"}
	}
	return []shape{
		{"topics", func(i int) (Binding, writer) {
			w := writer{service(i), fmt.Sprintf("team-%d.orders-%d", i%30, i)}
			return rule(Allow, Write, w.topic).whose(w.who.Principal.String()), w
		}},
		{"names-prefixes-and-wildcards", func(i int) (Binding, writer) {
			team := fmt.Sprintf("team-%d.", i%31)
			w := writer{service(i), fmt.Sprint(team, "orders-", i)}
			return rule(Allow, Write, []string{w.topic, team + "…", "*"}[i%3]).whose(w.who.Principal.String()), w
		}},
		{"users-of-one-topic", func(i int) (Binding, writer) {
			return rule(Allow, Write, "orders").whose(service(i).Principal.String()), writer{service(i), "orders"}
		}},
		{"hosts-of-one-user", func(i int) (Binding, writer) {
			address := netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
			return from(address, address.String())
		}},
		{"networks-of-one-user", func(i int) (Binding, writer) {
			address := netip.AddrFrom16([16]byte{0xfd, 5: byte(i >> 16), byte(i >> 8), byte(i), 15: 1})
			return from(address, address.String()+"/64")
		}},
	}
}

func (s shape) make(count int) (Set, []writer) {
	bindings, writers := make([]Binding, count), make([]writer, count)
	for i := range count {
		bindings[i], writers[i] = s.nth(i)
	}
	return setOf(bindings...), writers
}

// Each decision among 1,000 bindings is about another one than the decision before.
func BenchmarkAllows(b *testing.B) {
	const count, stride = 1000, 377
	a := NewAuthorizer(Config{SuperUsers: []model.Principal{user("admin"), user("operator")}})
	for _, s := range shapes() {
		b.Run(s.name, func(b *testing.B) {
			set, writers := s.make(count)
			b.ReportAllocs()
			for i := 0; b.Loop(); i = (i + stride) % count {
				if !a.Allows(set, writers[i].who, Write, Topic, writers[i].topic) {
					b.Fatal("denied")
				}
			}
		})
	}
}

// One binding is added to 100,000.
func BenchmarkWith(b *testing.B) {
	const count = 100_000
	for _, s := range shapes() {
		b.Run(s.name, func(b *testing.B) {
			set, _ := s.make(count)
			another, _ := s.nth(count)
			b.ReportAllocs()
			for b.Loop() {
				set.With([]Binding{another}, nil)
			}
		})
	}
}
