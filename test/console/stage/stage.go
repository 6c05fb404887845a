// Package stage runs nodes and Kafka clients for the browser tests. Their fixtures post JSON to a
// socket in a private directory; web/e2e/fixtures/cluster.ts says what each action does.
//
// Requests may run at the same time. Close ends all processes and goroutines.
package stage

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

// Programs are absolute paths.
type Programs struct{ Server, Chronik string }

// Stage has the clusters of one run.
type Stage struct {
	programs Programs
	dir      string
	server   http.Server
	serving  sync.WaitGroup
	scenes   registry[*scene]
}

// Open serves until Close.
func Open(programs Programs) (*Stage, error) {
	dir, err := os.MkdirTemp("", "chronik-stage-")
	if err != nil {
		return nil, err
	}
	s := &Stage{programs: programs, dir: dir}
	listener, err := net.Listen("unix", s.Socket())
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	s.server.Handler = s.routes()
	s.serving.Go(func() { _ = s.server.Serve(listener) }) // the fixtures fail if it ends early
	return s, nil
}

// Socket is where the stage listens.
func (s *Stage) Socket() string { return filepath.Join(s.dir, "socket") }

// Close waits for requests, which end with their senders, and removes the clusters that are left.
func (s *Stage) Close() error {
	err := s.server.Shutdown(context.Background())
	s.serving.Wait()
	for _, c := range s.scenes.takeAll() {
		err = errors.Join(err, c.close())
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

func (s *Stage) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /launch", handler(func(r *http.Request, p plan) (any, error) { return s.launch(r.Context(), p) }))
	mux.Handle("POST /{scene}/close", handler(func(r *http.Request, _ struct{}) (any, error) {
		c, err := s.scenes.take(r.PathValue("scene"))
		if err != nil {
			return nil, err
		}
		return nil, c.close()
	}))
	for name, h := range map[string]http.Handler{
		"kill":    action(s, (*scene).kill),
		"start":   action(s, (*scene).start),
		"pause":   action(s, (*scene).pause),
		"resume":  action(s, (*scene).resume),
		"settle":  action(s, func(c *scene, ctx context.Context, _ struct{}) error { return c.settle(ctx) }),
		"release": action(s, (*scene).release),
		"chronik": question(s, (*scene).chronik),
		"shell":   question(s, (*scene).shell),
		"create":  action(s, (*scene).create),
		"produce": question(s, (*scene).produce),
		"fill":    question(s, (*scene).fill),
		"probe":   question(s, (*scene).probe),
		"begin":   question(s, (*scene).begin),
		"end":     action(s, (*scene).end),
		"commit":  action(s, (*scene).commit),
		"join":    question(s, (*scene).join),
		"read":    action(s, (*scene).read),
		"leave":   action(s, (*scene).leave),
	} {
		mux.Handle("POST /{scene}/"+name, h)
	}
	return mux
}

func action[B any](s *Stage, do func(*scene, context.Context, B) error) http.Handler {
	return question(s, func(c *scene, ctx context.Context, body B) (any, error) { return nil, do(c, ctx, body) })
}

func question[B, A any](s *Stage, ask func(*scene, context.Context, B) (A, error)) http.Handler {
	return handler(func(r *http.Request, body B) (any, error) {
		c, err := s.scenes.get(r.PathValue("scene"))
		if err != nil {
			return nil, err
		}
		return ask(c, r.Context(), body)
	})
}

func handler[B any](serve func(*http.Request, B) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body B
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer, err := serve(r, body)
		if err == nil {
			err = json.NewEncoder(w).Encode(answer)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
}
