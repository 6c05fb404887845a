package quorum

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/invariants"
	"github.com/chronik/chronik/internal/testkit/require"
)

// forgetful is a command with a bug: it creates a topic without partitions. Its record fits the image, so only the check of the
// whole image objects.
type forgetful struct{}

func (forgetful) Name() string { return "Forgetful" }

func (forgetful) Decide(*meta.Image, controller.Env) ([]meta.Record, any, error) {
	return []meta.Record{&meta.TopicRecord{ID: model.TopicID{1}, Name: "orders"}}, nil, nil
}

func TestAnEntryThatLeavesABrokenImagePanics(t *testing.T) {
	require.Invariants(t)
	s := newMachineDriver(t)
	s.elect()
	s.acknowledge()
	s.decide(forgetful{})
	s.processReadies()
	defer func() {
		if _, ok := recover().(invariants.Breach); !ok {
			t.Error("no breach was raised")
		}
	}()
	s.acknowledge()
}
