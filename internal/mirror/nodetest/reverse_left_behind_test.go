package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestACommitAtTheSourceAfterThePromotionIsReported(t *testing.T) {
	s := promoted(t, true)
	s.commit(s.east, 3)
	s.awaitWarning(`group "g" has commits at the source that are not copied, in topics that are promoted (1, such as orders)`)
	_, err := s.east.Client().Admin.DeleteOffsets(s.ctx, "g", kadm.TopicsSet{"orders": {0: {}}})
	require.NoError(t, err)
	s.awaitWarning("")
	s.commitAs(s.east, "new", 1)
	s.awaitWarning(`group "new" has commits`)
	s.runJob(s.west, mirrorjob.Request{Update: &mirrorjob.Update{ExcludedGroups: &[]string{"new"}}})
	s.awaitWarning("")
}

func TestATopicThatTheSourceCreatesAfterTheLastPromotionIsReported(t *testing.T) {
	s := promoted(t, true)
	s.east.Client().CreateTopic("late", 1, 1)
	s.east.Client().Write("late", "l")
	s.awaitWarning("(1, such as late): copy them by repeating its patterns with chronik mirror update m --topics '.*'")
	s.runJob(s.west, mirrorjob.Request{Update: &mirrorjob.Update{Topics: &[]string{".*"}}})
	s.expect(s.west, "late", "0l")
	s.awaitWarning("")
}
