package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// A scope is what has a config or a mode: a subject, a context (":.name:"), or the whole registry ("").

// inherited returns the entries of one kind that apply to a scope, the nearest first.
func (s *state) inherited(kind stored.Kind, scope string) (entries []stored.Entry) {
	context, _ := stored.Split(scope)
	for _, from := range slices.Compact([]string{scope, stored.Join(context, ""), ""}) {
		if e, found := s.settings[stored.Key{Kind: kind, Subject: from}]; found {
			entries = append(entries, e.Entry)
		}
	}
	return entries
}

// covers reports whether a subject is in a scope.
func covers(scope, subject string) bool {
	context, _ := stored.Split(subject)
	return scope == "" || scope == subject || scope == stored.Join(context, "")
}

func configKey(scope string) stored.Key { return stored.Key{Kind: stored.KindConfig, Subject: scope} }

func modeKey(scope string) stored.Key { return stored.Key{Kind: stored.KindMode, Subject: scope} }

// fill returns c, with the fields that it lacks taken from other.
func fill(c, other stored.Config) stored.Config {
	or := func(a, b json.RawMessage) json.RawMessage {
		if a != nil {
			return a
		}
		return b
	}
	return stored.Config{
		Level: cmp.Or(c.Level, other.Level), Alias: cmp.Or(c.Alias, other.Alias), Normalize: cmp.Or(c.Normalize, other.Normalize),
		ValidateFields: cmp.Or(c.ValidateFields, other.ValidateFields), ValidateNewSchemas: cmp.Or(c.ValidateNewSchemas, other.ValidateNewSchemas),
		Group: cmp.Or(c.Group, other.Group), Policy: cmp.Or(c.Policy, other.Policy),
		DefaultMetadata: or(c.DefaultMetadata, other.DefaultMetadata), OverrideMetadata: or(c.OverrideMetadata, other.OverrideMetadata),
		DefaultRuleSet: or(c.DefaultRuleSet, other.DefaultRuleSet), OverrideRuleSet: or(c.OverrideRuleSet, other.OverrideRuleSet),
	}
}

// config returns the config that applies to a scope.
func (s *state) config(scope string) (c stored.Config) {
	for _, e := range s.inherited(stored.KindConfig, scope) {
		next := *e.Config
		if e.Subject != scope {
			next.Alias = ""
		}
		c = fill(c, next)
	}
	c.Level = cmp.Or(c.Level, stored.Backward)
	return c
}

// mode returns the mode that applies to a scope.
func (s *state) mode(scope string) (m stored.Mode) {
	for _, e := range s.inherited(stored.KindMode, scope) {
		if m == "" || e.Mode == stored.ReadOnlyOverride {
			m = e.Mode
		}
	}
	return cmp.Or(m, stored.ReadWrite)
}

// checkNotFollowed refuses a user's write to a copy of another registry.
func (s *state) checkNotFollowed(scope string) error {
	if entries := s.inherited(stored.KindFollowed, scope); len(entries) > 0 {
		return rest.Errorf(rest.NotPermitted, "%s is read-only: %s", describe(scope), entries[0].Followed)
	}
	return nil
}

// checkWritable refuses a user's write to a scope that is followed, or whose mode forbids it.
func (s *state) checkWritable(scope string) error {
	if err := s.checkNotFollowed(scope); err != nil {
		return err
	}
	if m := s.mode(scope); m == stored.ReadOnly || m == stored.ReadOnlyOverride {
		return rest.Errorf(rest.NotPermitted, "%s is in read-only mode: set the mode READWRITE first.", describe(scope))
	}
	return nil
}

// describe names a scope at the beginning of a sentence.
func describe(scope string) string {
	switch context, name := stored.Split(scope); {
	case scope == "":
		return "The registry"
	case name == "":
		return "Context " + context
	}
	return "Subject " + scope
}

// Resolve returns the canonical name of the subject that a subject's alias names, or its own. An alias's alias is not followed.
func (r *Registry) Resolve(ctx context.Context, subject string) (string, error) {
	subject = stored.Canonical(subject)
	return read(ctx, r, func(s *state) (string, error) { return s.resolve(subject), nil })
}

func (s *state) resolve(subject string) string {
	if c := s.settings[configKey(subject)].Config; c != nil && c.Alias != "" {
		return stored.Qualify(subject, c.Alias)
	}
	return subject
}

// Config returns a scope's own config, with the level that applies. With inherit it returns all that applies.
func (r *Registry) Config(ctx context.Context, scope string, inherit bool) (stored.Config, error) {
	scope = stored.Canonical(scope)
	return read(ctx, r, func(s *state) (stored.Config, error) { return s.shownConfig(scope, inherit) })
}

func (s *state) shownConfig(scope string, inherit bool) (stored.Config, error) {
	applies, own := s.config(scope), s.settings[configKey(scope)].Config
	switch {
	case inherit || scope == "":
		return applies, nil
	case own == nil:
		return stored.Config{}, rest.Errorf(rest.ConfigNotFound, "Subject '%.300s' does not have subject-level compatibility configured", scope)
	}
	return fill(*own, stored.Config{Level: applies.Level}), nil
}

// SetConfig sets the fields of a scope's config that c has, and keeps the others.
func (r *Registry) SetConfig(ctx context.Context, scope string, c stored.Config) error {
	scope = stored.Canonical(scope)
	c, err := checkConfig(scope, c, parseContract)
	if err != nil {
		return err
	}
	return r.change(ctx, func(e *edit) error {
		if err := e.checkWritable(scope); err != nil {
			return err
		}
		if old := e.settings[configKey(scope)].Config; old != nil {
			c = fill(c, *old)
		}
		if err := checkContractSize(c.DefaultMetadata, c.OverrideMetadata, c.DefaultRuleSet, c.OverrideRuleSet); err != nil {
			return err
		}
		return e.put(stored.Entry{Key: configKey(scope), Config: &c})
	})
}

// checkConfig returns a config as it is stored, or why it is invalid.
func checkConfig(scope string, c stored.Config, parse func(metadata, ruleSet json.RawMessage) (stored.Contract, error)) (stored.Config, error) {
	if err := cmp.Or(checkScope(scope), checkScope(c.Alias),
		checkContractSize(c.DefaultMetadata, c.OverrideMetadata, c.DefaultRuleSet, c.OverrideRuleSet)); err != nil {
		return c, err
	}
	switch c.Level = stored.Level(strings.ToUpper(string(c.Level))); c.Level {
	case "", stored.None, stored.Backward, stored.BackwardTransitive, stored.Forward, stored.ForwardTransitive, stored.Full, stored.FullTransitive:
	default:
		return c, rest.Errorf(rest.InvalidLevel, "Invalid compatibility level %.50q. Valid values are NONE, BACKWARD, FORWARD, FULL, "+
			"BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE and FULL_TRANSITIVE.", c.Level)
	}
	c.Policy = strings.ToUpper(c.Policy)
	if c.Policy != "" && c.Policy != "STRICT" && c.Policy != stored.Lenient {
		return c, rest.Errorf(rest.InvalidLevel, "Invalid compatibility policy %.50q. Valid values are STRICT and LENIENT.", c.Policy)
	}
	if len(c.Group) > SubjectBytesMax {
		return c, rest.Errorf(rest.TooLarge, "The compatibility group has %d bytes, and may have %d.", len(c.Group), SubjectBytesMax)
	}
	for _, pair := range [][2]*json.RawMessage{{&c.DefaultMetadata, &c.DefaultRuleSet}, {&c.OverrideMetadata, &c.OverrideRuleSet}} {
		contract, err := parse(*pair[0], *pair[1])
		if err != nil {
			return c, err
		}
		if contract.Metadata == nil {
			*pair[0] = nil
		}
		if contract.RuleSet == nil {
			*pair[1] = nil
		}
	}
	return c, nil
}

// DeleteConfig removes a scope's config, and returns it.
func (r *Registry) DeleteConfig(ctx context.Context, scope string) (stored.Config, error) {
	scope = stored.Canonical(scope)
	return write(ctx, r, func(e *edit) (stored.Config, error) {
		old, err := e.shownConfig(scope, false)
		if err != nil {
			return old, errNoSubject(scope)
		}
		if err := e.checkWritable(scope); err != nil {
			return old, err
		}
		return old, e.remove(configKey(scope))
	})
}

// Mode returns a scope's own mode or, with inherit, the one that applies.
func (r *Registry) Mode(ctx context.Context, scope string, inherit bool) (stored.Mode, error) {
	scope = stored.Canonical(scope)
	return read(ctx, r, func(s *state) (stored.Mode, error) { return s.shownMode(scope, inherit) })
}

func (s *state) shownMode(scope string, inherit bool) (stored.Mode, error) {
	if inherit || scope == "" {
		return s.mode(scope), nil
	}
	if e, found := s.settings[modeKey(scope)]; found {
		return e.Mode, nil
	}
	return "", rest.Errorf(rest.ModeNotFound, "Subject '%.300s' does not have subject-level mode configured", scope)
}

// SetMode sets a scope's mode. Without force, a scope that has live versions cannot enter IMPORT.
func (r *Registry) SetMode(ctx context.Context, scope string, m stored.Mode, force bool) error {
	scope = stored.Canonical(scope)
	m, err := checkMode(scope, m)
	if err != nil {
		return err
	}
	return r.change(ctx, func(e *edit) error {
		if err := e.checkNotFollowed(scope); err != nil {
			return err
		}
		if m == stored.Importing && !force && e.mode(scope) != m {
			for name, sub := range e.subjects {
				if covers(scope, name) && latest(sub.versions, false) != nil {
					return rest.Errorf(rest.NotPermitted, "Cannot import since found existing subjects: delete them, or add force=true.")
				}
			}
		}
		return e.put(stored.Entry{Key: modeKey(scope), Mode: m})
	})
}

// checkMode returns a mode as it is stored, or why it is invalid.
func checkMode(scope string, m stored.Mode) (stored.Mode, error) {
	switch m = stored.Mode(strings.ToUpper(string(m))); m {
	case stored.ReadWrite, stored.ReadOnly, stored.ReadOnlyOverride, stored.Importing:
		return m, checkScope(scope)
	}
	return m, rest.Errorf(rest.InvalidMode, "Invalid mode %.50q. Valid values are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT.", m)
}

// DeleteMode removes a scope's mode, and returns it.
func (r *Registry) DeleteMode(ctx context.Context, scope string) (stored.Mode, error) {
	scope = stored.Canonical(scope)
	return write(ctx, r, func(e *edit) (stored.Mode, error) {
		old, err := e.shownMode(scope, false)
		if err != nil {
			return old, errNoSubject(scope)
		}
		if err := e.checkNotFollowed(scope); err != nil {
			return old, err
		}
		return old, e.remove(modeKey(scope))
	})
}
