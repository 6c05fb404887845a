package schemacopy

import (
	"context"
	"net/url"
	"reflect"
	"slices"

	"github.com/chronik/chronik/internal/schema/stored"
)

// readSettings returns the configs and modes of scopes, the first of which is the registry. It asks only for those that are new.
func (a *apiRead) readSettings(ctx context.Context, scopes []string) (entries []stored.Entry, _ error) {
	if a.settings == nil {
		a.settings = map[string][]stored.Entry{}
	}
	unknown := slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool { return has(a.settings, scope) })
	if err := a.each(ctx, "Configs and modes read", unknown, a.readScope); err != nil {
		return nil, err
	}
	// Karapace answers with the registry's mode for every subject, and all answer with the defaults for the registry.
	inherited, present := stored.ReadWrite, make(map[string][]stored.Entry, len(scopes))
	for _, scope := range scopes {
		present[scope] = a.settings[scope]
		for _, e := range present[scope] {
			if e.Mode == inherited || scope == "" && reflect.DeepEqual(e.Config, &stored.Config{Level: stored.Backward}) {
				continue
			}
			entries = append(entries, e)
			if scope == "" && e.Mode != "" {
				inherited = e.Mode
			}
		}
	}
	a.settings = present
	return entries, nil
}

func (a *apiRead) readScope(ctx context.Context, scope string) error {
	path := ""
	if scope != "" {
		path = "/" + url.PathEscape(scope)
	}
	config, configErr := get[stored.Config](ctx, a.Registry, "/config"+path)
	if configErr != nil && !lacks(configErr) {
		return configErr
	}
	mode, modeErr := get[struct {
		Mode stored.Mode `json:"mode"`
	}](ctx, a.Registry, "/mode"+path)
	if modeErr != nil && !lacks(modeErr) {
		return modeErr
	}
	var entries []stored.Entry
	if !reflect.DeepEqual(config, stored.Config{}) {
		entries = append(entries, stored.Entry{Kind: stored.KindConfig, Subject: scope, Config: &config})
	}
	if mode.Mode != "" {
		entries = append(entries, stored.Entry{Kind: stored.KindMode, Subject: scope, Mode: mode.Mode})
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.settings[scope], a.denied = entries, a.denied || Denied(configErr) || Denied(modeErr)
	return nil
}
