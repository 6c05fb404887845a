package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: an incarnation counts as gone only in images that have both its registration and its end. Method: every image
// of a node's history is checked for each incarnation.
func TestStandingInEveryImageOfAHistory(t *testing.T) {
	const node = 4
	register := func(epoch model.BrokerEpoch) meta.Record {
		return &meta.RegisterBrokerRecord{ID: node, Epoch: epoch, Incarnation: model.Incarnation{byte(epoch)}}
	}
	history := []struct {
		index  uint64
		record meta.Record
		wants  map[model.BrokerEpoch]Standing
	}{
		{5, register(5), map[model.BrokerEpoch]Standing{0: Undecided, 5: Registered, 7: Undecided, 11: Undecided}},
		{7, register(7), map[model.BrokerEpoch]Standing{0: Undecided, 5: Replaced, 7: Registered, 11: Undecided}},
		{9, &meta.UnregisterBrokerRecord{ID: node, Epoch: 7},
			map[model.BrokerEpoch]Standing{0: Undecided, 5: Removed, 7: Removed, 11: Undecided}},
		{11, register(11), map[model.BrokerEpoch]Standing{0: Undecided, 5: Replaced, 7: Replaced, 11: Registered}},
	}
	image := new(meta.Image)
	if got := StandingOf(image, node, 5); got != Undecided {
		t.Errorf("to a node without metadata it is %d", got)
	}
	for _, step := range history {
		next, _, err := image.Apply([]meta.Record{step.record}, step.index)
		require.NoError(t, err)
		image = next
		for epoch, want := range step.wants {
			if got := StandingOf(image, node, epoch); got != want {
				t.Errorf("at %d the run of epoch %d is %d, want %d", step.index, epoch, got, want)
			}
		}
	}
}
