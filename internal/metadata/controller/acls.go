package controller

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// comparisonsMax limits how many ACLs the filters of one DeleteACLs are compared with, beyond each ACL once. The
	// active controller does nothing else meanwhile.
	comparisonsMax = 500_000
	// matchedBytesMax limits the size of the ACLs in the result of a DeleteACLs. Each counts its strings plus
	// matchedBytesEach. JSON can take up to six bytes for each of these bytes.
	matchedBytesMax  = CommandBytesMax / 8
	matchedBytesEach = 20
)

// CreateACLs creates ACLs, each independently. Creating an existing ACL is not an error.
type CreateACLs struct{ Bindings []acl.Binding }

// ACLsCreated has an error, or nil, for each ACL of the command.
type ACLsCreated struct{ Errs []*wire.Error }

// Name implements Command.
func (CreateACLs) Name() string { return "CreateACLs" }

// Decide implements Command.
func (c CreateACLs) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	if err := checkChanges(len(c.Bindings)); err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	result := ACLsCreated{Errs: make([]*wire.Error, len(c.Bindings))}
	created := make(map[acl.Binding]bool)
	for i, b := range c.Bindings {
		switch err := b.Validate(); {
		case err != nil:
			result.Errs[i] = wire.Errorf(kerr.InvalidRequest, "%.500s", err)
		case max(len(b.Name), len(b.Principal), len(b.Host)) > nameBytesMax:
			result.Errs[i] = wire.Errorf(kerr.InvalidRequest, "Resource name, principal and host may have %d bytes each.", nameBytesMax)
		case !created[b] && !image.ACLs.Has(b):
			created[b] = true
			records = append(records, &meta.ACLRecord{Binding: b})
		}
	}
	return records, result, nil
}

// DeleteACLs deletes the ACLs that match any of the filters. If there are too many, it deletes none.
type DeleteACLs struct{ Filters []acl.Filter }

// ACLsDeleted has an item for each filter of the command.
type ACLsDeleted struct{ Filters []MatchedACLs }

// MatchedACLs lists the ACLs that a filter matched, including those that other filters matched too.
type MatchedACLs struct {
	Bindings []acl.Binding
	Err      *wire.Error
}

// Name implements Command.
func (DeleteACLs) Name() string { return "DeleteACLs" }

// Decide implements Command.
func (c DeleteACLs) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	if err := checkChanges(len(c.Filters)); err != nil {
		return nil, nil, err
	}
	d := aclDeletion{matched: make([]MatchedACLs, len(c.Filters)), deleted: make(map[acl.Binding]bool)}
	comparisons := 0
	for i, f := range c.Filters {
		if err := f.Validate(); err != nil {
			d.matched[i].Err = wire.Errorf(kerr.InvalidRequest, "%.500s", err)
			continue
		}
		for b := range candidates(image.ACLs, f) {
			comparisons++
			if comparisons > comparisonsMax+image.ACLs.Len() {
				return nil, nil, wire.Errorf(kerr.PolicyViolation,
					"The filters have to be compared with too many ACLs: send at most %d such filters in one request, "+
						"or name a resource and a principal in each.", i)
			}
			if f.Matches(b) {
				d.add(i, b)
			}
			if d.tooLarge() {
				return nil, nil, wire.Errorf(kerr.InvalidRequest,
					"Cannot remove more than %d acls, or %d bytes of them, in a single delete operation.", changesMax, matchedBytesMax)
			}
		}
	}
	return d.records, ACLsDeleted{Filters: d.matched}, nil
}

// candidates is Set.Candidates, but looks up a filter that names one ACL: a principal may have many on one resource.
func candidates(set acl.Set, f acl.Filter) iter.Seq[acl.Binding] {
	b, ok := onlyMatch(f)
	if !ok {
		return set.Candidates(f)
	}
	return func(yield func(acl.Binding) bool) {
		if set.Has(b) {
			yield(b)
		}
	}
}

// onlyMatch returns the only ACL that a filter can match, or false if it can match several.
func onlyMatch(f acl.Filter) (acl.Binding, bool) {
	if f.Name == nil || f.Principal == nil || f.Host == nil {
		return acl.Binding{}, false
	}
	b := acl.Binding{
		Type: f.Type, Name: *f.Name, Pattern: f.Pattern,
		Principal: *f.Principal, Host: *f.Host, Operation: f.Operation, Permission: f.Permission,
	}
	return b, b.Validate() == nil
}

// aclDeletion is the state of one DeleteACLs while it is decided.
type aclDeletion struct {
	matched      []MatchedACLs
	matchedBytes int
	deleted      map[acl.Binding]bool
	records      []meta.Record
}

func (d *aclDeletion) add(filter int, b acl.Binding) {
	d.matched[filter].Bindings = append(d.matched[filter].Bindings, b)
	d.matchedBytes += matchedBytesEach + len(b.Name) + len(b.Principal) + len(b.Host)
	if !d.deleted[b] {
		d.deleted[b] = true
		d.records = append(d.records, &meta.ACLRecord{Binding: b, Remove: true})
	}
}

func (d *aclDeletion) tooLarge() bool {
	return len(d.records) > changesMax || d.matchedBytes > matchedBytesMax
}
