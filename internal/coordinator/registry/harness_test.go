package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

// tester is a test, a benchmark, or a run of a property test.
type tester interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
	Cleanup(func())
	Context() context.Context
}

// harness is a registry that leads a log in memory.
type harness struct {
	*Registry
	t     tester
	ctx   context.Context
	log   *coordinatortest.Log
	epoch model.LeaderEpoch
}

func start(t tester, changes ...func(*Options)) *harness {
	h := &harness{t: t, ctx: t.Context(), log: new(coordinatortest.Log)}
	o := Options{
		Logger: slog.New(slog.DiscardHandler), Parse: formats.Parse,
		Open: func(model.Partition, model.LeaderEpoch) (coordinator.Log, error) { return h.log, nil },
	}
	for _, change := range changes {
		change(&o)
	}
	h.Registry = New(o)
	ctx, cancel := context.WithCancel(h.ctx)
	done := make(chan error)
	go func() { done <- h.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	h.reload()
	return h
}

// reload begins a new leader epoch, and waits until the log is loaded.
func (h *harness) reload() {
	h.epoch++
	h.Elected(0, h.epoch)
	for {
		if _, err := h.HighestID(h.ctx, ""); !errors.Is(err, coordinator.ErrLoading) {
			require.NoError(h.t, err)
			return
		}
		runtime.Gosched()
	}
}

// records returns the log.
func (h *harness) records() (records []coordinator.Record) {
	for _, b := range h.log.Batches() {
		reader := ok(b.Records(record.Limits{}))
		for {
			r, more, err := reader.Next()
			require.NoError(h.t, err)
			if !more {
				break
			}
			records = append(records, coordinator.Record{Key: r.Key, Value: r.Value})
		}
	}
	return records
}

// ok returns a result, and fails the test by a panic if there is an error.
func ok[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func errorOf[T any](_ T, err error) error { return err }

func (h *harness) try(subject string, s rest.Schema) error {
	_, _, err := h.Register(h.ctx, subject, s, false)
	return err
}

func (h *harness) register(subject string, s rest.Schema) rest.Schema {
	h.t.Helper()
	got, _, err := h.Register(h.ctx, subject, s, false)
	require.NoError(h.t, err)
	return got
}

// wantRegistered registers a schema, and checks its id and version.
func (h *harness) wantRegistered(subject string, s rest.Schema, id, number int32) {
	h.t.Helper()
	if got := h.register(subject, s); got.ID != id || got.Version != number {
		h.t.Fatalf("id %d and version %d, want %d and %d", got.ID, got.Version, id, number)
	}
}

func (h *harness) refused(err error, code int) {
	h.t.Helper()
	if refusal, is := errors.AsType[*rest.Error](err); !is || refusal.Code != code {
		h.t.Fatalf("got %#v, want code %d", err, code)
	}
}

func (h *harness) same(got, want any) {
	h.t.Helper()
	if !reflect.DeepEqual(got, want) {
		h.t.Fatalf("got %+v\nwant %+v", got, want)
	}
}

func (h *harness) configure(scope string, c stored.Config) {
	h.t.Helper()
	require.NoError(h.t, h.SetConfig(h.ctx, scope, c))
}

func (h *harness) purge(subject string) {
	ok(h.DeleteSubject(h.ctx, subject, false))
	ok(h.DeleteSubject(h.ctx, subject, true))
}

func (h *harness) load(follow bool, entries ...stored.Entry) (stored.Imported, error) {
	return h.Import(h.ctx, stored.Import{Entries: entries, Follow: follow}, false)
}

// export returns the entries of all pages.
func (h *harness) export() (entries []stored.Entry) {
	for after := ""; ; {
		page := ok(h.Export(h.ctx, after, "", nil))
		entries, after = append(entries, page.Entries...), page.Next
		if after == "" {
			return entries
		}
	}
}

// avro returns a record. A field is "name:type", or "name" for an int with a default.
func avro(name string, fields ...string) rest.Schema {
	list := make([]string, len(fields))
	for i, f := range fields {
		if name, kind, typed := strings.Cut(f, ":"); typed {
			list[i] = fmt.Sprintf(`{"name":%q,"type":%q}`, name, kind)
		} else {
			list[i] = fmt.Sprintf(`{"name":%q,"type":"int","default":0}`, name)
		}
	}
	return rest.Schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(list, ","))}
}

// referring returns a record with one field, whose type is that of another subject's version.
func referring(name, kind, subject string, number int32) rest.Schema {
	s := avro(name, "f:"+kind)
	s.References = []rest.Reference{{Name: kind, Subject: subject, Version: number}}
	return s
}

func at(s rest.Schema, subject string, number, id int32) stored.Entry {
	s.Subject, s.Version, s.ID = subject, number, id
	return stored.SchemaEntry(s)
}

func withMetadata(s rest.Schema, properties string) rest.Schema {
	s.Metadata = []byte(`{"properties":{` + properties + `}}`)
	return s
}

func spaced(s rest.Schema) rest.Schema {
	s.Text = strings.ReplaceAll(s.Text, ",", ",\n  ")
	return s
}

func only(subjects ...string) Allowed {
	return func(subject string) bool { return slices.Contains(subjects, subject) }
}
