package quorum

import (
	"testing"

	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestAPublisherWakesOnlyForSomethingNew(t *testing.T) {
	for name, c := range map[string]struct {
		offer func(*publisher)
		wakes bool
	}{
		"the published image": {func(p *publisher) { p.offer(p.image.Load(), nil) }, false},
		"another image":       {func(p *publisher) { p.offer(new(meta.Image), nil) }, true},
		"a reply":             {func(p *publisher) { p.offer(p.image.Load(), []Reply{{}}) }, true},
		"leadership":          {func(p *publisher) { p.offerLead(1, p.image.Load()) }, true},
	} {
		p := newPublisher(nil, nil)
		c.offer(p)
		if woken := len(p.wake) > 0; woken != c.wakes {
			t.Errorf("%s: woken is %v", name, woken)
		}
	}
}
