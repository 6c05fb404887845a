package follow

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// fitToPolicies takes the changes that violate a topic policy out of the wanted settings, and adds the reasons to skipped. But
// if the source begins to keep more records than a policy allows, the copy does so too: it would otherwise delete records that
// the source has. The mirror's overrides are no such case. It reports whether a violation remains.
func fitToPolicies(check *controller.PolicyCheck, t *meta.Topic, current, wanted, skipped, overrides map[string]string) bool {
	for _, v := range check.Alter(t, wanted) {
		name := v.Subject()
		_, overridden := overrides[name]
		keepsRecords := slices.Contains(retentionSettings, name) && !overridden && !strings.HasSuffix(v.Rule, ".min")
		if keepsRecords || wanted[name] == current[name] { // the latter follows from another setting, such as the retention
			skipped[name] = "it is copied so that no record is lost, but " + v.String()
			continue
		}
		skipped[name] = v.String()
		delete(wanted, name)
		if value, ok := current[name]; ok {
			wanted[name] = value
		}
	}
	return len(check.Alter(t, wanted)) > 0
}
