package promote

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Whoever follows the advice must not promote another team's topics.
func TestTheAdviceForAnInterruptedPromotionKeepsToItsTopics(t *testing.T) {
	f := func(other model.MirrorPhase, want string) {
		t.Helper()
		mine, theirs := model.TopicID{1}, model.TopicID{2}
		image, _, err := new(meta.Image).Apply([]meta.Record{
			&meta.VersionRecord{Version: meta.Newest},
			&meta.MirrorRecord{Name: "m"}, &meta.MirrorNoteRecord{Mirror: "m", Key: "promoting", Value: mine.String()},
			&meta.TopicRecord{ID: mine, Name: "mine"}, &meta.TopicMirrorRecord{Topic: mine, Mirror: "m", Phase: model.MirrorHeld},
			&meta.TopicRecord{ID: theirs, Name: "theirs"}, &meta.TopicMirrorRecord{Topic: theirs, Mirror: "m", Phase: other},
		}, 1)
		require.NoError(t, err)
		if got := InterruptedAdvice(image, image.Mirrors.ByName("m")); !strings.HasSuffix(got, want) {
			t.Errorf("the advice is %q", got)
		}
	}
	f(model.MirrorFollowing, "promote m --topics mine again")
	f(model.MirrorPromoted, "promote m again")
}
