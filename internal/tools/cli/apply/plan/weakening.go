package plan

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// validatesLess reports whether a topic would accept records that its validation has refused.
func validatesLess(before, after settings.Validation) bool {
	less := func(a, b settings.FieldValidation) bool {
		return a.ID && (!b.ID || after.LogOnly) || a.Payload && !b.Payload
	}
	return !before.LogOnly && (less(before.Key, after.Key) || less(before.Value, after.Value))
}

// isWeaker reports whether a compatibility level lacks a check that another has.
func isWeaker(level, than string) bool {
	checks := strings.NewReplacer("FULL", "BACKWARD_FORWARD", "NONE", "")
	for check := range strings.SplitSeq(checks.Replace(than), "_") {
		if !strings.Contains(checks.Replace(level), check) {
			return true
		}
	}
	return false
}

// markWeakerLevels marks the steps that weaken the compatibility level of a subject that exists.
func (t *Target) markWeakerLevels(ctx context.Context, p *Plan) {
	for _, s := range p.in(registerSchemas) {
		c := s.change(manifest.Compatibility)
		if c == nil || s.have.Absent {
			continue
		}
		config, _ := rest.Get[struct{ CompatibilityLevel string }](ctx, t.Registry, configPath(s.Name)+"?defaultToGlobal=true")
		before := *cmp.Or(c.From, new(cmp.Or(config.CompatibilityLevel, string(stored.Backward)))) // the default, if it is not told
		if isWeaker(*c.To, before) {
			s.Warn(fmt.Sprintf("Versions that the level %s refuses will be accepted.", before))
			s.restricts = true
		}
	}
}
