//go:build invariants

package meta

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/invariants"
)

// Each record fits the image, and only the check of the whole finds that the topic has no partitions.
func TestAnEntryThatLeavesABrokenImagePanics(t *testing.T) {
	defer func() {
		if _, ok := recover().(invariants.Breach); !ok {
			t.Error("no breach was raised")
		}
	}()
	_, _ = Build(&TopicRecord{ID: model.TopicID{1}, Name: "orders"})
}
