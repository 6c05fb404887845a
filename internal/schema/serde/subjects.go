package serde

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// keepNames is how long the subjects of a schema are remembered. A producer adds one just before its first record of a message.
const keepNames = time.Second

// names is a result of recordNames, which holds until a time.
type names struct {
	list  []string
	until time.Time
}

// recordNames returns the messages that producers can have written to a field's topic with a schema, by what the two record
// name strategies make of its subjects. It returns none if the topic's own subject has the schema, since that allows any.
// The names are only a hint, so without an answer of the registry it returns those that it had.
func (r *Resolver) recordNames(ctx context.Context, f Field, id ID, s *Registered) []string {
	key := lookup{r.number, f.Subject(), id}
	known, _ := r.shared.names.Get(key)
	if time.Now().Before(known.until) {
		return known.list
	}
	bounded, cancel := context.WithTimeout(ctx, schema.WorkMax)
	defer cancel()
	target := fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&subject=%s", s.Entity.ID, url.QueryEscape(s.Entity.Subject))
	subjects, err := rest.Get[[]string](bounded, r.transport, target)
	switch {
	case err == nil:
		known = names{namesIn(subjects, f), time.Now().Add(keepNames)}
	case ctx.Err() == nil:
		known.until = time.Now().Add(keepFound)
	}
	weight := len(key.subject)
	for _, name := range known.list {
		weight += len(name)
	}
	r.shared.names.Put(key, known, weight)
	return known.list
}

func namesIn(subjects []string, f Field) (list []string) {
	for _, subject := range subjects {
		_, name := stored.Split(subject)
		if name == f.Subject() {
			return nil
		}
		list = append(list, strings.TrimPrefix(name, f.Topic+"-"))
	}
	return list
}
