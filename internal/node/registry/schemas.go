package registry

import (
	"cmp"
	"slices"
	"strings"

	store "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// allContexts begins a prefix of subjects that holds in every context.
const allContexts = ":*:"

// present returns a schema in the format that the client has asked for, and without fields that it may not know.
func (c *call) present(s rest.Schema, err error) (rest.Schema, error) {
	if err == nil && s.Type == schema.Protobuf && c.wantsSerialized() {
		s.Text, err = c.store.Print(c.ctx, s, schema.Serialized)
	}
	if !c.NewFields {
		s.GUID, s.Deleted = "", false
	}
	return s, err
}

// presentFound is present for a schema that was found by its id or its GUID, whose meaning never changes.
func (c *call) presentFound(s rest.Schema, err error) (rest.Schema, error) {
	s, err = c.present(s, c.orDeniedID(err))
	c.settled = err == nil
	if !c.NewFields {
		s.Subject, s.Version, s.ID = "", 0, 0
	}
	return s, err
}

// subjectParameter returns the subject, or the context, in which an id is looked up.
func (c *call) subjectParameter() string {
	if c.scope == "" {
		return c.query.Get("subject") // not canonical: ":.:" keeps the search in the default context
	}
	return c.qualify(c.query.Get("subject"))
}

func (c *call) byID() (rest.Schema, error) {
	id, err := c.id()
	if err != nil {
		return rest.Schema{}, err
	}
	subject := c.subjectParameter()
	s, err := c.store.ByID(c.ctx, id, subject, c.readable())
	// Each context has its own ids. If the search went beyond the first choice, a newer state may have a better one.
	context, name := stored.Split(subject)
	foundContext, foundName := stored.Split(s.Subject)
	s, err = c.presentFound(s, err)
	c.settled = c.settled && foundContext == context && (name == "" || foundName == name)
	return s, err
}

func (c *call) getByID() (any, error) {
	s, err := c.byID()
	if err != nil || !c.flag("fetchMaxId") {
		return &s, err
	}
	c.settled = false
	highest, err := c.store.HighestID(c.ctx, c.subjectParameter())
	return struct {
		rest.Schema
		MaxID int32 `json:"maxId"`
	}{s, highest}, err
}

func (c *call) getTextByID() (any, error) {
	s, err := c.byID()
	return verbatim(s.Text), err
}

func (c *call) getByGUID() (any, error) {
	return c.presentFound(c.store.ByGUID(c.ctx, c.arguments[0], c.readable()))
}

func (c *call) listIDsOfGUID() (any, error) {
	ids, err := c.store.IDsOf(c.ctx, c.arguments[0], c.readable())
	return page(c.request, ids, c.orDeniedID(err))
}

func (c *call) usesOfID() ([]rest.SubjectVersion, error) {
	id, err := c.id()
	if err != nil {
		return nil, err
	}
	uses, err := c.store.Uses(c.ctx, id, c.subjectParameter(), c.flag("deleted"), c.readable())
	return uses, c.orDeniedID(err)
}

func (c *call) listVersionsOfID() (any, error) {
	uses, err := c.usesOfID()
	return page(c.request, uses, err)
}

func (c *call) listSubjectsOfID() (any, error) {
	uses, err := c.usesOfID()
	var subjects []string
	for _, use := range uses {
		subjects = append(subjects, use.Subject)
	}
	slices.Sort(subjects)
	return page(c.request, slices.Compact(subjects), err)
}

// filter returns what a list selects. fallback is the prefix if neither the path nor the query names one.
func (c *call) filter(fallback string) store.Filter {
	prefix := fallback
	if c.query.Has("subjectPrefix") {
		prefix = c.query.Get("subjectPrefix")
	}
	if c.scope != "" && !strings.HasPrefix(prefix, ":.") {
		prefix = c.scope + strings.TrimPrefix(prefix, allContexts)
	}
	return store.Filter{Prefix: prefix, Deleted: c.deleted(), LatestOnly: c.flag("latestOnly")}
}

func (c *call) listSchemas() (any, error) {
	list, err := c.store.Schemas(c.ctx, c.filter(""))
	list, err = page(c.request, slices.DeleteFunc(list, func(s rest.Schema) bool { return !c.mayRead(s.Subject) }), err)
	size, sizeMax := 0, cmp.Or(c.s.ListBytesMax, rest.ResponseBytesMax)
	for i := 0; i < len(list) && err == nil; i++ {
		list[i], err = c.present(list[i], nil)
		size += len(list[i].Subject) + escapedBytes(list[i].Text) + len(list[i].Metadata) + len(list[i].RuleSet)
		for _, r := range list[i].References {
			size += escapedBytes(r.Name) + len(r.Subject)
		}
		if size > sizeMax {
			err = errResponseTooLarge(sizeMax) // before it is encoded: many versions may share one text
		}
	}
	return list, err
}

// escapedBytes returns about the length of a text in JSON.
func escapedBytes(text string) int {
	n := len(text)
	for i := range len(text) {
		switch b := text[i]; {
		case b == '"', b == '\\', b == '\n', b == '\r', b == '\t':
			n++
		case b < ' ':
			n += len(`\u0000`) - 1
		}
	}
	return n
}
