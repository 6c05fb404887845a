package quota

import (
	"crypto/sha256"
	"iter"
	"net/netip"
	"strings"
)

// Key is what a quota limits.
type Key uint8

// The keys. The metadata stores these numbers.
const (
	ProducerByteRate Key = iota
	ConsumerByteRate
	RequestPercentage
	ControllerMutationRate
	ConnectionCreationRate
	KeysEnd
)

// String returns Kafka's name.
func (k Key) String() string {
	return [KeysEnd]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
		"connection_creation_rate"}[k]
}

// KeyOf finds a key by Kafka's name.
func KeyOf(name string) (Key, bool) {
	for k := range KeysEnd {
		if k.String() == name {
			return k, true
		}
	}
	return 0, false
}

// Kind says how an entity names a user, a client id or an address.
type Kind uint8

// The kinds. The metadata stores these numbers.
const (
	Absent  Kind = iota // not part of the entity: all values share the quota
	Default             // applies to each value that has no quota of its own
	Named
)

// Name is one part of an entity. Text is empty unless Kind is Named.
type Name struct {
	Kind Kind
	Text string
}

// Entity is what quotas are set for: a user, a client id, both, or an IP address.
type Entity struct{ User, Client, IP Name }

// String returns the parts as the command line shows them, such as "user=ann,default-client-id".
func (e Entity) String() string {
	var parts []string
	for i, name := range [...]Name{e.User, e.Client, e.IP} {
		if of := [...]string{"user", "client-id", "ip"}[i]; name.Kind == Named {
			parts = append(parts, of+"="+name.Text)
		} else if name.Kind == Default {
			parts = append(parts, "default-"+of)
		}
	}
	return strings.Join(parts, ",")
}

// Limit is one quota, in units a second.
type Limit struct {
	Rate float64
	Set  bool
}

// Limits are the quotas of an entity.
type Limits [KeysEnd]Limit

// Table has all quotas of a cluster. It is immutable, and the zero value is empty. An entity has either an address, or
// a user and a client id of which one may be absent.
type Table struct{ *indexes }

type indexes struct {
	byUser    *byName[*byName[*Limits]] // and then by client id
	byClient  *byName[*byName[*Limits]] // and then by user
	addresses *byName[*Limits]
	count     int
}

// Len is the number of entities that have a limit.
func (t Table) Len() int {
	if t.indexes == nil {
		return 0
	}
	return t.count
}

// Get returns the limits of an entity.
func (t Table) Get(e Entity) Limits {
	var found *Limits
	switch {
	case t.indexes == nil:
	case e.IP.Kind != Absent:
		found = t.addresses.get(e.IP)
	default:
		found = t.byUser.get(e.User).get(e.Client)
	}
	if found == nil {
		return Limits{}
	}
	return *found
}

// With returns the table with other limits for an entity. Zero limits remove it.
func (t Table) With(e Entity, l Limits) Table {
	var next indexes
	if t.indexes != nil {
		next = *t.indexes
	}
	if t.Get(e) != (Limits{}) {
		next.count--
	}
	var stored *Limits
	if l != (Limits{}) {
		stored = &l
		next.count++
	}
	if e.IP.Kind != Absent {
		next.addresses = next.addresses.with(e.IP, stored)
	} else {
		next.byUser = next.byUser.with(e.User, next.byUser.get(e.User).with(e.Client, stored))
		next.byClient = next.byClient.with(e.Client, next.byClient.get(e.Client).with(e.User, stored))
	}
	if next.count == 0 {
		return Table{}
	}
	return Table{&next}
}

// Having yields the entities that have the parts of like that are not absent, sorted by user, client id and address.
func (t Table) Having(like Entity) iter.Seq[Entity] {
	return func(yield func(Entity) bool) {
		switch {
		case t.indexes == nil:
		case like.IP.Kind != Absent, like.User.Kind != Absent && like.Client.Kind != Absent:
			if t.Get(like) != (Limits{}) {
				yield(like)
			}
		case like.User.Kind != Absent:
			t.byUser.get(like.User).each(func(client Name) bool { return yield(Entity{User: like.User, Client: client}) })
		case like.Client.Kind != Absent:
			t.byClient.get(like.Client).each(func(user Name) bool { return yield(Entity{User: user, Client: like.Client}) })
		case t.addresses.each(func(address Name) bool { return yield(Entity{IP: address}) }):
			t.byUser.each(func(user Name) bool {
				return t.byUser.get(user).each(func(client Name) bool { return yield(Entity{User: user, Client: client}) })
			})
		}
	}
}

// Quota is a limit as it applies to one client.
type Quota struct {
	account
	rate float64
}

// account identifies a token bucket: clients with the same account share a quota. Its entity has no defaults.
type account struct {
	key    Key
	entity Entity
}

// ForClient finds the most specific quota of a user with a client id. The user takes precedence over the client id, as
// in Kafka.
func (t Table) ForClient(key Key, user, client string) (Quota, bool) {
	if t.indexes == nil {
		return Quota{}, false
	}
	for _, u := range choices(user) {
		clients := t.byUser.get(u)
		for _, c := range choices(client) {
			if limits := clients.get(c); limits != nil && limits[key].Set {
				return Quota{account{key, Entity{User: u.resolve(user), Client: c.resolve(client)}}, limits[key].Rate}, true
			}
		}
	}
	return Quota{}, false
}

// ForAddress finds how many connections a second an address may open.
func (t Table) ForAddress(address netip.Addr) (Quota, bool) {
	own := Entity{IP: Name{Named, address.Unmap().WithZone("").String()}}
	for _, e := range [...]Entity{own, {IP: Name{Kind: Default}}} {
		if limit := t.Get(e)[ConnectionCreationRate]; limit.Set {
			return Quota{account{ConnectionCreationRate, own}, limit.Rate}, true
		}
	}
	return Quota{}, false
}

// accountNameBytesMax bounds the memory of a token bucket, since a client may send another id with each request.
const accountNameBytesMax = 256

// resolve replaces a default with the client's own name, since clients do not share a default quota.
func (n Name) resolve(text string) Name {
	switch {
	case n.Kind != Default:
		return n
	case len(text) > accountNameBytesMax:
		return Name{Named, digest(text)}
	}
	return Name{Named, text}
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return string(sum[:])
}
