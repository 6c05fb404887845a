package nodetest_test

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func TestATakeOverKeepsWhatTheOldClusterWroteAfterTheRestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.create("t", 1)
		old.write("t", "a")
		old.awaitPoint()
		c := startNode(t, store)
		restored := formatTime(c.restore(bucketjob.Restore{}).Point.Time)
		old.write("t", "later")
		old.awaitPoint()
		old.Stop()

		if r := c.restore(bucketjob.Restore{}); !hasNote(r, "later restore point", restored) {
			t.Errorf("the notes are %q", r.Notes)
		}
		_, err := c.tryTakeOver(bucketjob.Restore{})
		wantError(t, err, restored)
		wantError(t, err, "--allow-loss")
		if r := c.takeOver(bucketjob.Restore{AllowLoss: true}); !hasNote(r, "later restore point", restored) {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.takeOver(bucketjob.Restore{}) // the loss has been allowed
	})
}

func TestATakeOverAtAnEarlierPointNamesTheNewest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.create("t", 1)
		old.write("t", "a")
		earlier := old.awaitPoint()
		old.write("t", "mistake")
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		newest := c.restore(bucketjob.Restore{DryRun: true})
		if hasNote(newest, "later restore point") {
			t.Errorf("the notes are %q", newest.Notes)
		}
		for _, r := range []*bucketjob.Restored{
			c.restore(bucketjob.Restore{At: earlier, DryRun: true}), c.takeOver(bucketjob.Restore{At: earlier}),
		} {
			if !hasNote(r, "later restore point", formatTime(newest.Point.Time)) {
				t.Errorf("the notes are %q", r.Notes)
			}
		}
		c.want("t", "0=a next=1")
	})
}
