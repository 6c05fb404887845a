//go:build linux

package load

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/test/faults/history"
)

const (
	// schemaEvery is the pause of each of the registry's clients between two requests.
	schemaEvery = 200 * time.Millisecond
	// schemaRequestMax is how long they wait for a node, so that one that is cut off is asked again soon.
	schemaRequestMax = 2 * time.Second
	// firstSchemaMax is how long a healthy cluster may take to create the registry's topic, or to list its schemas.
	firstSchemaMax = time.Minute
	// scratchEvery means that one schema in so many goes to history.ScratchSubject.
	scratchEvery = 4
)

// registryClient sends requests to the schema registry through one node, and repeats none.
type registryClient struct {
	Options
	name string
	over rest.Transport
}

func (o Options) registryClient(client *kgo.Client, node int) registryClient {
	over := schemaclient.Over(client.Broker(node))
	return registryClient{o, fmt.Sprint("schemas-at-", node), func(ctx context.Context, r rest.Request) (rest.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, schemaRequestMax)
		defer cancel()
		return over(ctx, r)
	}}
}

// startSchemas registers the first schema, so that the registry's topic has three replicas before any fault. Then it starts
// a client that registers more, and a reader for each node.
func (l *Load) startSchemas(ctx context.Context) error {
	r := &registrar{Options: l.o}
	var err error
	if r.client, err = l.o.client(kgo.RequestRetries(0)); err != nil {
		return err
	}
	if err := insist(ctx, func() error { return r.next(ctx) }); err != nil {
		r.client.Close()
		return fmt.Errorf("register the first schema: %w", err)
	}
	l.others.start(func() error {
		defer r.client.Close()
		for ; ctx.Err() == nil; _ = retry.Sleep(ctx, schemaEvery) {
			_ = r.next(ctx) // the registry need not be available
		}
		return nil
	})
	for node := range l.o.Bootstrap {
		l.others.start(func() error { return readSchemas(ctx, l.o, node+1, &r.newest) })
	}
	return nil
}

// insist repeats a request to a cluster without faults.
func insist(ctx context.Context, request func() error) error {
	deadline := time.Now().Add(firstSchemaMax)
	for ; ; _ = retry.Sleep(ctx, schemaEvery) {
		if err := request(); err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}

// registrar registers schemas that differ only in their doc, which is their value in the history.
type registrar struct {
	Options
	client *kgo.Client
	sent   int
	turn   int          // it goes on to the next node after a failure, and after each deletion
	newest atomic.Int32 // the id that history.KeptSubject got last
}

// next registers a schema. Some are deleted permanently at once, so that the registry has no version with its highest id.
func (r *registrar) next(ctx context.Context) error {
	r.sent++
	c, subject := r.registryClient(r.client, r.turn%len(r.Bootstrap)+1), history.KeptSubject
	if r.sent%scratchEvery == 0 {
		subject = history.ScratchSubject
	}
	op := history.Op{Began: history.Now(), Client: c.name, Kind: history.Register, Key: subject, Value: fmt.Sprint("schema-", r.sent)}
	text := fmt.Sprintf(`{"type":"record","name":"R","doc":%q,"fields":[]}`, op.Value)
	s, err := rest.Call[rest.Schema](ctx, c.over, "POST", rest.SubjectPath(subject)+"/versions", rest.Schema{Text: text})
	op.Ended, op.Offset, op.Outcome = history.Now(), int64(s.ID), history.Acked
	if err != nil {
		op.Offset, op.Outcome, op.Note = history.NoOffset, history.Unknown, err.Error()
	}
	r.History.Add(op)
	switch {
	case err != nil:
		r.turn++
	case subject == history.KeptSubject:
		r.newest.Store(s.ID)
	default:
		r.turn++
		if _, err = rest.Call[[]int32](ctx, c.over, "DELETE", rest.SubjectPath(subject), nil); err == nil {
			_, err = rest.Call[[]int32](ctx, c.over, "DELETE", rest.SubjectPath(subject)+"?permanent=true", nil)
		}
	}
	return err
}

// readSchemas asks one node for the latest version and for the newest id, until ctx ends. It stays with a node that is cut
// off from the others, where a stale answer would come from.
func readSchemas(ctx context.Context, o Options, node int, newest *atomic.Int32) error {
	client, err := o.client(kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer client.Close()
	c := o.registryClient(client, node)
	for ; ctx.Err() == nil; _ = retry.Sleep(ctx, schemaEvery) {
		c.read(ctx, history.LatestSchema, rest.SubjectPath(history.KeptSubject)+"/versions/latest", history.NoOffset)
		id := newest.Load()
		c.read(ctx, history.SchemaByID, fmt.Sprint("/schemas/ids/", id), int64(id))
	}
	return nil
}

// read records the answer to a GET of one schema, unless that is neither the schema nor "not found".
func (c registryClient) read(ctx context.Context, kind history.Kind, target string, id int64) {
	op := history.Op{Began: history.Now(), Client: c.name, Kind: kind, Offset: id}
	s, err := rest.Get[rest.Schema](ctx, c.over, target)
	if err == nil {
		op.Records = []history.Record{schemaRecord(s)}
	} else if rest.StatusOf(err) != http.StatusNotFound {
		return
	}
	op.Ended = history.Now()
	c.History.Add(op)
}

// schemaRecord returns a schema's id and its doc, or all of a text that has none.
func schemaRecord(s rest.Schema) history.Record {
	record := struct {
		Doc string `json:"doc"`
	}{s.Text}
	_ = json.Unmarshal([]byte(s.Text), &record) // the checker reports a value that was not sent
	return history.Record{Offset: int64(s.ID), Value: record.Doc}
}

// ListSchemas records all versions of history.KeptSubject, as a node has them.
func ListSchemas(ctx context.Context, o Options, node int) error {
	client, err := o.client()
	if err != nil {
		return err
	}
	defer client.Close()
	op := history.Op{Began: history.Now(), Client: fmt.Sprint("schemas-at-", node), Kind: history.AllSchemas}
	var all []rest.Schema
	err = insist(ctx, func() (err error) {
		all, err = rest.Get[[]rest.Schema](ctx, schemaclient.Over(client.Broker(node)), "/schemas?limit=-1&subjectPrefix="+history.KeptSubject)
		return err
	})
	if err != nil {
		return fmt.Errorf("list the schemas at node %d: %w", node, err)
	}
	for _, s := range all {
		op.Records = append(op.Records, schemaRecord(s))
	}
	op.Ended = history.Now()
	o.History.Add(op)
	return nil
}
