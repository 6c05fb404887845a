package apply

import (
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
	"github.com/chronik/chronik/internal/tools/cli/apply/plan"
)

// warnOfSchemas prints what chronik schema register would say of the schemas in a plan's steps, once for each text.
func warnOfSchemas(env *cli.Env, p *plan.Plan) {
	seen := map[string]bool{}
	for _, s := range p.Steps {
		if o := s.Declared(); s.Kind == manifest.Subject && !o.Absent && !seen[o.Schema.Text] {
			seen[o.Schema.Text] = true
			if warning := formats.Warning(o.Schema.Type, o.Schema.Text); warning != "" {
				env.Notef("Warning: %s: subject %s: %s", o.At, o.Name, warning)
			}
		}
	}
}
