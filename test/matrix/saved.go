package matrix

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/test/checks"
)

// setup is an event, the system that it runs on, and which run it is there.
type setup struct {
	event   event
	onKafka bool
	number  int
}

// system names what runs the nodes.
func (s setup) system() string {
	if s.onKafka {
		return "kafka"
	}
	return "chronik"
}

// dir returns the directory for the setup's logs, below that of all logs.
func (s setup) dir(logs string) string {
	dir := filepath.Join(logs, s.event.name+"-"+s.system())
	if s.number > 1 {
		dir += fmt.Sprint("-", s.number)
	}
	return dir
}

// results returns the subjects' results in an event, by id, and saves them beside the logs. With -resume it runs only the subjects that
// have no saved result. A subject has none if the event could not be brought about.
func (o *options) results(ctx context.Context, set setup, subjects []subject) map[string]*result {
	path, results := set.dir(o.logs)+".json", map[string]*result{}
	if text, err := os.ReadFile(path); o.resume && len(subjects) > 0 && err == nil {
		o.report.Add(checks.Result{Suite: set.system(), Check: set.event.name + " has saved results", Err: json.Unmarshal(text, &results)})
	}
	missing := slices.DeleteFunc(slices.Clone(subjects), func(s subject) bool { return results[s.id()] != nil })
	if len(missing) == 0 {
		return results
	}
	maps.Copy(results, o.try(ctx, set, missing))
	text, err := json.MarshalIndent(results, "", " ")
	if err = errors.Join(err, os.WriteFile(path, text, 0o600)); err != nil {
		o.report.Add(checks.Result{Suite: set.system(), Check: set.event.name + " saves its results", Err: err})
	}
	return results
}
