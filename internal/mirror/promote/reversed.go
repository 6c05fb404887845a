package promote

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// whyReversed returns why a reversal keeps a promotion from making this cluster a topic's only owner, or "".
func whyReversed(mirror *meta.Mirror, t *meta.Topic) string {
	switch state := site.ReversalOf(mirror, t); {
	case site.Returned(mirror, t):
		return "it has gone back to the source, and is closed here; to move it again, delete it here, and the mirror copies it anew"
	case t.Mirror.Phase == model.MirrorClosed, state == site.Reversing:
		return fmt.Sprintf("its reversal is unfinished; finish it with chronik mirror reverse %s --topics %s, or add --reopen to give it up",
			mirror.Name, t.Name)
	case site.TakenBack(mirror, t):
		return "it has been reversed, and the old side has promoted it since; to move it again, run chronik mirror reverse there"
	case state == site.Reversed:
		return fmt.Sprintf("it has been reversed; chronik mirror status %s on the old side shows which cluster owns it", mirror.Name)
	}
	return ""
}

// reversedTopics describes the selected topics that the promotion leaves out because of a reversal. A topic that the old
// side's mirror has taken over needs no consent: it is writable here, unless the operator has promoted it there.
func (p *promotion) reversedTopics() (exceptions []mirrorjob.LeftOut, warnings []mirrorjob.Condition) {
	mirror := p.Meta()
	for _, t := range p.Topics(model.MirrorPromoted, model.MirrorClosed) {
		switch reason := whyReversed(mirror, t); {
		case reason == "" || !p.selects(t.Name):
		case t.Mirror.Phase == model.MirrorPromoted && site.ReversalOf(mirror, t) == site.Reversed:
			warnings = append(warnings, mirrorjob.Condition{Kind: topicKind, Text: "topic " + t.Name + " stays as it is: " + reason})
		default:
			exceptions = append(exceptions, mirrorjob.LeftOut{Kind: topicKind, Name: t.Name, Reason: reason})
		}
	}
	return exceptions, warnings
}
