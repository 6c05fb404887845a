package registry

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// versionProperty is the property of the metadata that holds a version's own number, if a user has begun to keep it.
const versionProperty = "confluent:version"

// errStale says that a subject has changed since a request's snapshot.
var errStale = errors.New("the subject has changed")

// Register returns the subject's live version that equals s, and creates one if there is none. The mode IMPORT takes
// the id, the version and the text as they are given. In other modes, an id or a version that is given must be the one that
// the schema gets anyway.
func (r *Registry) Register(ctx context.Context, subject string, s rest.Schema, normalize bool) (_ rest.Schema, created bool, _ error) {
	if err := checkSubject(stored.Canonical(subject)); err != nil {
		return rest.Schema{}, false, err
	}
	workCtx, cancel := bounded(ctx)
	defer cancel()
	for {
		q, err := r.newRequest(ctx, subject, &s, normalize)
		if err != nil {
			return rest.Schema{}, false, err
		}
		found, next, err := q.plan(workCtx, max(s.ID, 0), max(s.Version, 0))
		if err != nil {
			return rest.Schema{}, false, err
		} else if found != nil {
			return found.schema(), false, nil
		}
		result, err := write(ctx, r, func(e *edit) (rest.Schema, error) { return q.commit(e, next) })
		if !errors.Is(err, errStale) {
			return result, err == nil, err
		}
		// This empty job fails once the time limit has passed. An attempt that parses nothing would never check the limit.
		if err := r.parser.work(workCtx, workCtx.Err); err != nil {
			return rest.Schema{}, false, err
		}
	}
}

// plan returns either found, an existing version that equals the request, or next, the version to create. id and number
// are what the user has asked for, or 0. next.ID is 0, and commit assigns it, unless the user has asked for an id or an
// equal earlier version has one.
func (q *request) plan(ctx context.Context, id, number int32) (found *version, next rest.Schema, _ error) {
	// A producer that counts otherwise gets a version of its own if it can, so that readers need not guess its messages.
	farthest := sameMeaningByOtherReferences
	if q.unwritable != nil {
		farthest = sameMeaningWithOtherIndexes
	}
	matches, spelledAlike, err := q.matches(ctx, farthest)
	if err != nil {
		return nil, next, err
	}
	importing := q.mode == stored.Importing
	// The contract is the schema's metadata and rules. Except in an import, it inherits from the latest version and the config.
	contract := q.given
	if !importing {
		contract = q.merged()
	}
	asked := slices.DeleteFunc(slices.Clone(matches), func(v *version) bool { return id > 0 && v.id != id || number > 0 && v.number != number })
	if found := q.findByContract(asked, false, &q.definition, q.with(contract)); found != nil {
		return found, next, nil
	}
	// Unless versionProperty names the next version, its value is ignored in the search for an equal live version.
	asksFor, numbered := contract.Property(versionProperty)
	numbered = numbered && !importing
	if numbered && asksFor != strconv.Itoa(int(q.next)) {
		at, err := q.newest(ctx, asked, func(v *version) bool { return !v.deleted && v.sameContract(q.with(withNumber(contract, v.number))) })
		if err != nil {
			return nil, next, err
		} else if at >= 0 {
			return asked[at], next, nil
		}
	}
	if err := q.checkNew(id, number); err != nil {
		return nil, next, err
	}
	if err := q.parseOwn(ctx); err != nil {
		return nil, next, err
	}
	if number == 0 {
		number = q.next
	}
	if numbered {
		contract = withNumber(contract, number)
	}
	d := q.with(contract)
	// An import keeps its text, on which the GUID depends, unless that is a Protobuf descriptor in base64.
	if !importing || q.form == schema.Normalized || q.format == schema.Protobuf && !strings.ContainsAny(q.text, ";{") {
		d.text = q.parsed.text(q.form)
	}
	next = d.schema()
	if !importing {
		reasons, err := q.incompatibilities(ctx, contract, q.versions)
		if err != nil {
			return nil, next, err
		} else if len(reasons) > 0 {
			return nil, next, rest.Errorf(rest.Incompatible,
				"Schema being registered is incompatible with an earlier schema for subject %q, details: [%s]", q.subject, strings.Join(reasons, "; "))
		}
		// A deleted version gets its id and its text back. One that only means the same does not, so that users can respell a schema.
		if old := q.findByContract(spelledAlike, true, d); old != nil {
			next = old.schema()
			next.Deleted = false
			if id > 0 && id != old.id {
				return nil, next, errIDDiffers(id, old.id)
			}
			id = old.id
		}
	}
	next.Subject, next.Version, next.ID = q.subject, number, id
	return nil, next, complete(&next)
}

// checkNew returns why the subject cannot get a new version, whatever its text is.
func (q *request) checkNew(id, number int32) error {
	importing := q.mode == stored.Importing
	switch {
	case q.unwritable != nil:
		return q.unwritable
	case importing && id == 0:
		return rest.Errorf(rest.NotPermitted, "Subject %s is in import mode: give the schema's id, or set the mode READWRITE.", q.subject)
	case number == 0 && q.next < 0:
		return rest.Errorf(rest.NotPermitted, "Subject %s has the highest version that there can be.", q.subject)
	case importing, number == 0, number == q.next:
	case id > 0:
		return errNotImporting(q.subject)
	default:
		return rest.Errorf(rest.InvalidSchema, "Version is not one more than previous version: the next of subject %s is %d.", q.subject, q.next)
	}
	for _, v := range q.targets {
		if v.deleted && !importing {
			return rest.Errorf(rest.InvalidSchema, "Invalid schema: it refers to %v, which is deleted.", v.key())
		}
	}
	return nil
}

func withNumber(c stored.Contract, number int32) stored.Contract {
	own := map[string]stored.Scalar{versionProperty: stored.Scalar(strconv.Itoa(int(number)))}
	return c.Merge(stored.Contract{Metadata: &stored.Metadata{Properties: own}})
}

func errNotImporting(subject string) error {
	return rest.Errorf(rest.NotPermitted, "Subject %s is not in import mode: leave out the id, or set the mode IMPORT.", subject)
}

func errIDDiffers(asked, has int32) error {
	return rest.Errorf(rest.IDDiffers, "Schema already registered with id %d instead of input id %d", has, asked)
}

// complete checks a version that is about to be stored, and gives it a GUID unless it has one.
func complete(s *rest.Schema) error {
	if err := checkSchema(s); err != nil {
		return err
	}
	guid, err := stored.GUIDOf(s)
	if err == nil && s.GUID != "" {
		guid, err = stored.ParseGUID(s.GUID)
	}
	if err != nil {
		return rest.Errorf(rest.InvalidSchema, "Invalid schema: %.500v.", err)
	}
	s.GUID = guid.String()
	return nil
}

// commit creates the version that plan has returned, unless that was decided on a state that has changed since.
func (q *request) commit(e *edit, next rest.Schema) (rest.Schema, error) {
	if !q.current(e.state) {
		return next, errStale
	}
	if err := e.checkWritable(q.subject); err != nil {
		return next, err
	}
	var err error
	if q.mode == stored.Importing {
		err = e.checkFits(&next)
	} else {
		next.ID, err = e.idFor(&next, q.history())
	}
	if err == nil {
		err = e.put(stored.SchemaEntry(next))
	}
	if err != nil {
		return next, err
	}
	return e.version(versionKey(next.Subject, next.Version)).schema(), nil
}

// current reports whether all that a snapshot holds is still so.
func (snap *snapshot) current(s *state) bool {
	var revision uint64
	if sub := s.subjects[snap.subject]; sub != nil {
		revision = sub.revision
	}
	for _, was := range snap.targets {
		if is := s.version(was.key()); is == nil || *is != *was {
			return false
		}
	}
	return s.life == snap.life && revision == snap.revision && s.nextVersion(snap.subject) == snap.next &&
		s.mode(snap.subject) == snap.mode && reflect.DeepEqual(s.config(snap.subject), snap.config)
}

// idFor returns the id of an equal schema in the subject's context, or else allocates an id. If next.ID is set, it must be
// such an existing id.
func (e *edit) idFor(next *rest.Schema, h history) (int32, error) {
	context, _ := stored.Split(next.Subject)
	d := definitionOf(next)
	if c := e.byID[contextID{context, next.ID}]; c != nil && c.equal(&d) {
		return c.id, nil
	}
	guids, _ := stored.GUIDsOf(next) // complete has given it one
	var id int32
	for _, guid := range guids {
		for _, c := range e.byGUID[guid] {
			if !c.equal(&d) { // a record that names the GUID would be read with the wrong one
				return 0, rest.Errorf(rest.InvalidSchema, "Invalid schema: another has its GUID, %s. Change its text or its metadata.", guid)
			}
			if c.context == context && (id == 0 || c.id < id) {
				id = c.id
			}
		}
	}
	switch {
	case next.ID > 0 && id > 0:
		return 0, errIDDiffers(next.ID, id)
	case next.ID > 0:
		return 0, errNotImporting(next.Subject)
	case id > 0:
		return id, nil
	}
	return e.newID(context, h)
}

// checkFits refuses a version with a given id and number, if another schema has either.
func (s *state) checkFits(next *rest.Schema) error {
	context, _ := stored.Split(next.Subject)
	key, d := versionKey(next.Subject, next.Version), definitionOf(next)
	if v := s.version(key); v != nil && v.id != next.ID {
		return rest.Errorf(rest.NotPermitted, "Cannot import %v with id %d: that version exists, and has id %d. "+
			"Delete it permanently, or import into another context.", key, next.ID, v.id)
	}
	if c := s.byID[contextID{context, next.ID}]; c != nil && !c.equal(&d) {
		return rest.Errorf(rest.NotPermitted, "Overwrite new schema with id %d is not permitted: %v differs from the schema that has this id. "+
			"Delete that one permanently, or import into another context.", next.ID, key)
	}
	return nil
}
