package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Cluster c was restored from b, and b from a. The request is for b.
func TestWhatATakeOverGets(t *testing.T) {
	now := time.Unix(1000, 0)
	sibling := func(p *takeOverPlan, owned bool) *folderState {
		f := &folderState{id: "x", newest: 30, bucket: meta.Bucket{Sources: []meta.BucketSource{{ID: "b", Owned: owned}}}}
		p.folders = append(p.folders, f)
		return f
	}
	// goesOn gives a a later point than the one from which b was restored at 15.
	goesOn := func(a, b *folderState, at model.Timestamp) {
		b.bucket.Restore.Point = meta.RestorePoint{Key: point.NewName("a", 1, 10).Key, Time: 10}
		empty := &point.Point{Image: new(meta.Image)}
		a.newest, a.sequel = at, &sequel{restore: b.bucket.Restore, last: point.NewName("a", 2, at), isLater: true, restored: empty, later: empty}
	}
	for name, c := range map[string]struct {
		change      func(p *takeOverPlan, a, b *folderState)
		taken, says string
	}{
		"the whole chain": {func(_ *takeOverPlan, _, _ *folderState) {}, "ba", ""},
		"what b owned":    {func(_ *takeOverPlan, a, _ *folderState) { a.owners, a.newest = []string{"b"}, 0 }, "ba", ""},
		"what b of an earlier release owned": {
			func(_ *takeOverPlan, a, b *folderState) { b.bucket.Sources[0].Owned, a.newest = true, 0 }, "ba", "",
		},
		"after a crash": {func(_ *takeOverPlan, a, b *folderState) { b.owners, a.owners = []string{"c"}, []string{"b", "c"} }, "ba", ""},
		"a went on":     {func(_ *takeOverPlan, a, _ *folderState) { a.newest = 16 }, "b", "--folder=a --take-over"},
		"a is named":    {func(p *takeOverPlan, a, _ *folderState) { a.newest, p.request.Folder = 16, "a" }, "ba", ""},
		"a is named, and has a later point": {
			func(p *takeOverPlan, a, b *folderState) { goesOn(a, b, 16); p.request.Folder = "a" }, "", "--allow-loss",
		},
		"b has given that up": {
			func(_ *takeOverPlan, a, b *folderState) {
				goesOn(a, b, 16)
				a.owners, b.bucket.Sources[0].Owned = []string{"b"}, true
			}, "ba", "",
		},
		"b went back in time": {func(_ *takeOverPlan, a, b *folderState) { goesOn(a, b, 14) }, "ba", ""},
		"a is another's":      {func(_ *takeOverPlan, a, _ *folderState) { a.owners = []string{"x"} }, "b", "--take-from=x"},
		"a is at another URL": {
			func(p *takeOverPlan, _, _ *folderState) { p.folders, p.sources[1].URL = p.folders[1:], "far" }, "b", "--from far --folder=a",
		},
		"at a's URL": {
			func(p *takeOverPlan, _, _ *folderState) {
				p.folders, p.sources[0].Owned, p.sources[1].URL, p.request.From = p.folders[:1], true, "far", "far"
			},
			"a", "Nothing is deleted at far",
		},
		"a is also at the own URL": {
			func(p *takeOverPlan, _, _ *folderState) { p.ownURL, p.untakenHere = "own", []string{"a"} }, "b", "--from own --folder=a",
		},
		"a before b":       {func(p *takeOverPlan, _, _ *folderState) { p.folders = p.folders[:1] }, "", "folder b is not below"},
		"no source":        {func(p *takeOverPlan, _, _ *folderState) { p.request.Folder = "x" }, "", "only that folder"},
		"b runs":           {func(_ *takeOverPlan, _, b *folderState) { b.quietAt = now.Add(1) }, "", "may still run"},
		"a sibling runs":   {func(p *takeOverPlan, _, _ *folderState) { sibling(p, false).quietAt = now.Add(1) }, "", "may still run"},
		"a sibling is old": {func(p *takeOverPlan, _, _ *folderState) { sibling(p, false) }, "ba", "will lose"},
		"a sibling owns b": {func(p *takeOverPlan, _, _ *folderState) { sibling(p, true) }, "", "--take-from=x"},
		"that one is gone": {func(p *takeOverPlan, _, _ *folderState) { p.request.TakeFrom = sibling(p, true).id }, "ba", ""},
	} {
		a := &folderState{id: "a", newest: 10}
		b := &folderState{id: "b", newest: 20, bucket: meta.Bucket{Sources: []meta.BucketSource{{ID: "a"}}, Restore: meta.Restore{Began: 15}}}
		p := &takeOverPlan{
			request: bucketjob.Restore{From: "url"}, own: "c", ownURL: "url", now: now, folders: []*folderState{a, b},
			sources: []meta.BucketSource{{ID: "b", URL: "url"}, {ID: "a", URL: "url"}},
		}
		c.change(p, a, b)
		taken, err := "", p.decide()
		if err == nil {
			err = errors.Join(p.addAccount(), requireConsent(p.request, p.pending))
		}
		for _, f := range p.taken {
			if err == nil {
				taken += f.id
			}
		}
		if said := fmt.Sprint(err, p.notes, p.account); taken != c.taken || !strings.Contains(said, c.says) {
			t.Errorf("%s: it takes %q, and says %s", name, taken, said)
		}
	}
}
