package controller

import (
	"math"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/quota"
)

// The entity types of client quotas (KIP-546).
const (
	UserEntity   = "user"
	ClientEntity = "client-id"
	IPEntity     = "ip"
)

// AlterQuotas alters the quotas of entities, each independently. The changes to one entity are atomic.
type AlterQuotas struct {
	Entries      []QuotaEntry
	ValidateOnly bool
}

// QuotaEntry lists the changes to one entity.
type QuotaEntry struct {
	Entity []EntityPart
	Ops    []QuotaOp
}

// EntityPart is a user, a client id or an address.
type EntityPart struct {
	Type string
	Name *string // nil: the default
}

// QuotaOp sets or removes one quota.
type QuotaOp struct {
	Key    string
	Remove bool
	// RateBits is math.Float64bits of the rate, since a client may send NaN or infinity, which JSON cannot hold.
	RateBits uint64
}

// QuotasAltered has an error, or nil, for each entry of the command.
type QuotasAltered struct{ Errs []*wire.Error }

// Name implements Command.
func (AlterQuotas) Name() string { return "AlterQuotas" }

// Decide implements Command.
func (c AlterQuotas) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	if err := checkChanges(len(c.Entries)); err != nil {
		return nil, nil, err
	}
	errs := make([]*wire.Error, len(c.Entries))
	entities := make([]quota.Entity, len(c.Entries))
	for i, entry := range c.Entries {
		entities[i], errs[i] = EntityOf(entry.Entity)
	}
	repeats := repeated(entities, func(e quota.Entity) quota.Entity { return e })
	var records []meta.Record
	for i, entity := range entities {
		switch {
		case errs[i] != nil:
		case repeats[entity]:
			errs[i] = wire.Errorf(kerr.InvalidRequest, "Ignoring duplicate entity")
		default:
			var of []meta.Record
			of, errs[i] = quotaRecords(entity, image.Quotas.Get(entity), c.Entries[i].Ops)
			records = append(records, of...)
		}
	}
	if c.ValidateOnly {
		records = nil
	}
	return records, QuotasAltered{Errs: errs}, nil
}

// EntityOf converts the parts of an entity to the image's form. If two parts have the same type the last one wins, as
// in Kafka.
func EntityOf(parts []EntityPart) (quota.Entity, *wire.Error) {
	refuse := func(format string, args ...any) (quota.Entity, *wire.Error) {
		return quota.Entity{}, wire.Errorf(kerr.InvalidRequest, format, args...)
	}
	var e quota.Entity
	for _, p := range parts {
		switch name := PartOf(&e, p.Type); {
		case name == nil:
			return refuse("Unhandled client quota entity type: %.100s", p.Type)
		case p.Name == nil:
			*name = quota.Name{Kind: quota.Default}
		case *p.Name == "":
			return refuse("Empty %s not supported", p.Type)
		case len(*p.Name) > nameBytesMax:
			return refuse("The %s has more than %d bytes", p.Type, nameBytesMax)
		default:
			*name = quota.Name{Kind: quota.Named, Text: *p.Name}
		}
	}
	switch {
	case len(parts) == 0:
		return refuse("Invalid empty client quota entity")
	case e.IP.Kind != quota.Absent && e != quota.Entity{IP: e.IP}:
		return refuse("Invalid entity combination, IP entity should not be combined with User or ClientId")
	case e.IP.Kind == quota.Named:
		address, err := netip.ParseAddr(strings.Trim(e.IP.Text, "[]"))
		if err != nil {
			return refuse("%.100s is not a valid IP address. Names of hosts are not resolved.", e.IP.Text)
		}
		e.IP.Text = address.Unmap().WithZone("").String()
	}
	return e, nil
}

// PartOf returns an entity's part of a type, or nil if the type is unknown.
func PartOf(e *quota.Entity, entityType string) *quota.Name {
	switch entityType {
	case UserEntity:
		return &e.User
	case ClientEntity:
		return &e.Client
	case IPEntity:
		return &e.IP
	}
	return nil
}

func quotaRecords(entity quota.Entity, before quota.Limits, ops []QuotaOp) ([]meta.Record, *wire.Error) {
	var records []meta.Record
	seen := make(map[string]bool)
	for _, op := range ops {
		if seen[op.Key] {
			return nil, wire.Errorf(kerr.InvalidRequest, "Duplicate quota key %.100s", op.Key)
		}
		seen[op.Key] = true
		key, known := quota.KeyOf(op.Key)
		if op.Remove {
			if known && before[key].Set {
				records = append(records, &meta.QuotaRecord{Entity: entity, Key: key})
			}
			continue
		}
		if ofAddress := entity.IP.Kind != quota.Absent; !known || ofAddress != (key == quota.ConnectionCreationRate) {
			return nil, wire.Errorf(kerr.InvalidRequest, "Invalid configuration key %.100s", op.Key)
		}
		rate := math.Float64frombits(op.RateBits)
		if err := checkRate(key, rate); err != nil {
			return nil, err
		}
		if before[key].Rate != rate {
			records = append(records, &meta.QuotaRecord{Entity: entity, Key: key, Rate: rate})
		}
	}
	return records, nil
}

func checkRate(key quota.Key, rate float64) *wire.Error {
	// fractionMax is the rounding error that Kafka tolerates in an integer quota.
	const fractionMax = 1e-6
	most, whole := math.MaxFloat64, false
	switch key {
	case quota.ProducerByteRate, quota.ConsumerByteRate:
		most, whole = math.MaxInt64, true
	case quota.ConnectionCreationRate:
		most, whole = math.MaxInt32, true
	default:
	}
	switch {
	case rate <= 0 || math.IsNaN(rate):
		return wire.Errorf(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case rate > most:
		return wire.Errorf(kerr.InvalidRequest, "Proposed value for %s is too large.", key)
	case whole && (rate < 1 || rate-math.Floor(rate) > fractionMax):
		return wire.Errorf(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}
