package follow

import (
	"context"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/site"
)

// hiddenLimitNote is the key prefix of the notes that mark topics whose max.message.bytes the mirror has never seen,
// because another mirror had fenced them before they were created here.
const hiddenLimitNote = "hidden-limit/"

func isFenced(atSource []site.Setting) bool {
	return slices.ContainsFunc(atSource, func(s site.Setting) bool { return s.Name == fence.Setting && s.Value == fence.Value })
}

// noteHiddenLimits marks the fenced ones among topics that are about to be created.
func noteHiddenLimits(ctx context.Context, m *site.Mirror, atSource map[string][]site.Setting) error {
	notes := make(map[string]string)
	for name, settings := range atSource {
		if isFenced(settings) && m.Image().Topics.ByName(name) == nil {
			notes[hiddenLimitNote+name] = "1"
		}
	}
	return m.Note(ctx, notes)
}

// hiddenLimits returns the limits that a fence still hides, and forgets those that the source now shows.
func hiddenLimits(ctx context.Context, m *site.Mirror, atSource map[string][]site.Setting) (hidden leftOut, _ error) {
	mirror := m.Meta()
	shown := make(map[string]string)
	for key := range mirror.Notes {
		name, ok := strings.CutPrefix(key, hiddenLimitNote)
		switch {
		case !ok || atSource[name] == nil:
		case !isFenced(atSource[name]):
			shown[key] = ""
		case mirror.Spec.Settings[fence.Setting] == "":
			hidden = append(hidden, mirrorjob.LeftOut{
				Kind: "setting", Name: name + ": " + fence.Setting,
				Reason: "another mirror's fence hides it, so this cluster's default applies; give it with --set",
			})
		}
	}
	return hidden, m.Note(ctx, shown)
}
