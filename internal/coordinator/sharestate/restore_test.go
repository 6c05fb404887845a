package sharestate

import (
	"fmt"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestLowerDropsWhatLiesBeyondTheEnd(t *testing.T) {
	for _, c := range []struct {
		end  model.Offset
		want string
	}{{10, ""}, {9, "3 [{5 8 2 1}]"}, {5, "3 []"}, {0, "0 []"}} {
		e := &entry{Key: keyOf(0), Start: 3, changed: []Batch{{5, 9, Acknowledged, 1}}}
		stored, last := []coordinator.Record{snapshotRecord(time.Time{}, "g", e), updateRecord("g", e)}, map[string][]byte{}
		s, got := NewStates(), ""
		for _, r := range stored {
			last[string(r.Key)] = r.Value
			require.NoError(t, s.Replay(r))
		}
		endOf := func(model.TopicID, model.Partition) model.Offset { return c.end }
		require.NoError(t, Lower(last, time.Time{}, endOf, func(group string, _ model.TopicID, _ model.Partition, key, value []byte) {
			require.NoError(t, s.Replay(coordinator.Record{Key: key, Value: value}))
			got = fmt.Sprint(s.groups[group][e.Key].Start, s.groups[group][e.Key].Batches)
		}))
		if got != c.want {
			t.Errorf("with the end %d, the state is %q, want %q", c.end, got, c.want)
		}
	}
}
