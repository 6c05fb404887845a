package matrix

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/test/checks"
)

// system names what runs the nodes.
func system(onKafka bool) string {
	if onKafka {
		return "kafka"
	}
	return "chronik"
}

// trialDir returns the directory for the logs of an event on a system.
func (o *options) trialDir(e event, onKafka bool) string {
	return filepath.Join(o.logs, e.name+"-"+system(onKafka))
}

// results returns the subjects' results in an event, by id, and saves them beside the logs. With -resume it runs only the subjects that
// have no saved result. A subject has none if the event could not be brought about.
func (o *options) results(ctx context.Context, e event, subjects []subject, onKafka bool) map[string]*result {
	path, results := o.trialDir(e, onKafka)+".json", map[string]*result{}
	if text, err := os.ReadFile(path); o.resume && err == nil {
		o.report.Add(checks.Result{Suite: system(onKafka), Check: e.name + " has saved results", Err: json.Unmarshal(text, &results)})
	}
	missing := slices.DeleteFunc(slices.Clone(subjects), func(s subject) bool { return results[s.id()] != nil })
	if len(missing) == 0 {
		return results
	}
	maps.Copy(results, o.try(ctx, e, missing, onKafka))
	text, err := json.MarshalIndent(results, "", " ")
	if err = errors.Join(err, os.WriteFile(path, text, 0o600)); err != nil {
		o.report.Add(checks.Result{Suite: system(onKafka), Check: e.name + " saves its results", Err: err})
	}
	return results
}
