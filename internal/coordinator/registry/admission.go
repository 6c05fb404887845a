package registry

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/stored"
)

// reservedProperty is the property of the metadata that lists reserved field names, with commas between them.
const reservedProperty = "confluent:reserved"

// checkDefaults refuses a new schema with a default that does not fit its field, since no reader could use it. A schema that
// the registry has already passes, so that its producers can go on, in new subjects too.
func (q *request) checkDefaults(ctx context.Context, c stored.Contract) error {
	checker, hasDefaults := q.parsed.schema.(schema.DefaultsChecker)
	if on := q.config.ValidateNewSchemas; !hasDefaults || on != nil && !*on {
		return nil
	}
	refusal := q.parser.work(ctx, checker.CheckDefaults)
	if !isInvalid(refusal) {
		return refusal
	}
	if matches, _, err := q.matches(ctx, sameMeaningWithOtherIndexes); err != nil || len(matches) > 0 {
		return err
	}
	s := q.with(c).schema()
	s.Text = q.parsed.text(q.form)
	guid, err := stored.GUIDOf(&s)
	if err != nil {
		return err
	}
	if known, err := read(ctx, q.Registry, func(s *state) (bool, error) { return len(s.byGUID[guid]) > 0, nil }); err != nil || known {
		return err
	}
	return refusal
}

// reservationsBroken returns why validateFields refuses the request's schema with a contract, after a version that may be nil.
func (q *request) reservationsBroken(c stored.Contract, previous *version) (reasons []string) {
	if on := q.config.ValidateFields; on == nil || !*on {
		return nil
	}
	reserved := reservedIn(c)
	for _, name := range reserved {
		if q.parsed.schema.HasField(name) {
			reasons = append(reasons, fmt.Sprintf("The new schema has the field %.200q, which its metadata reserves in %s.", name, reservedProperty))
		}
	}
	if previous != nil {
		for _, name := range reservedIn(previous.contract()) {
			if _, kept := slices.BinarySearch(reserved, name); !kept {
				reasons = append(reasons, fmt.Sprintf("Version %d reserves the field %.200q, and the new %s lacks it.", previous.number, name, reservedProperty))
			}
		}
	}
	return reasons[:min(len(reasons), schema.ReasonsMax)]
}

// reservedIn returns the reserved field names, sorted.
func reservedIn(c stored.Contract) (names []string) {
	list, _ := c.Property(reservedProperty)
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
