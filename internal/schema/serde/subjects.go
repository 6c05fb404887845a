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

// keepNames is how long the subjects of a schema are remembered. It is short, because a producer adds a subject
// just before it sends the first record of that message.
const keepNames = time.Second

// names is a result of recordNames, which holds until a time.
type names struct {
	list  []string
	until time.Time
}

// recordNames returns which of a schema's messages producers may have written to a field's topic. It reads their names off the
// subjects under which the schema is registered. For the topic "orders":
//
//	shop.Order          RecordNameStrategy: the message shop.Order
//	orders-shop.Order   TopicRecordNameStrategy: the same message
//	orders-value        the topic's own subject, which allows every message; the result is then nil
//
// The names are only a hint. So if the registry does not answer, recordNames returns the names that it had before.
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
