package modeltest

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fence"
)

// fencedTopics returns the names of the topics that have a fence in the cluster's metadata. No other operation limits the size
// of batches.
func (w *world) fencedTopics() []string { return fencedIn(w.image()) }

func fencedIn(image *meta.Image) []string {
	return slices.DeleteFunc(topicNames(), func(name string) bool {
		return image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: name})[fence.Setting] != fence.Value
	})
}

// watchFences returns a function that reports whether one of the nodes that are ready now has a fenced topic. Any goroutine may call it.
func watchFences(nodes []*node) func() bool {
	var ready []*process
	for _, n := range nodes {
		if n.process.Ready() {
			ready = append(ready, n.process)
		}
	}
	return func() bool {
		return slices.ContainsFunc(ready, func(p *process) bool { return len(fencedIn(p.Broker.Image())) > 0 })
	}
}

// checkFencesShown checks that the mirror's status has each fence at its source, and a warning if the source should take writes.
// No command may be running. It reports whether there is a fence.
func (w *world) checkFencesShown(stray bool) bool {
	fenced := w.fencedTopics()
	if len(fenced) == 0 {
		return false
	}
	w.expect(kindFence, func() error {
		a, err := w.command(mirrorjob.Request{Status: &mirrorjob.Status{}})
		if err != nil {
			return err
		}
		status := a.Status.Mirrors[0]
		hidden := slices.ContainsFunc(fenced, func(name string) bool { return !slices.Contains(status.FencedTopics(), name) })
		warns := slices.ContainsFunc(status.Warnings, func(c mirrorjob.Condition) bool { return c.Kind == "fence" })
		if hidden || stray && !warns {
			return fmt.Errorf("%v are fenced, and the status has %+v and %+v", fenced, status.Fences, status.Warnings)
		}
		return nil
	})
	return true
}

// liftStrayFences undoes with one command what a promotion that has failed may have left at the source.
func (w *world) liftStrayFences() {
	if w.checkFencesShown(true) {
		w.count(fenceLeftBehind)
	}
	w.must("lift the fences", func() error {
		_, err := w.command(mirrorjob.Request{Unfence: &mirrorjob.Unfence{}})
		return err
	})
	w.checkNoFence()
}

// checkNoFence checks that neither cluster has a fence while the mirror follows.
func (w *world) checkNoFence() {
	w.expect(kindFence, func() error {
		fenced := w.fencedTopics()
		w.onStandby(func() { fenced = append(fenced, w.fencedTopics()...) })
		if len(fenced) > 0 {
			return fmt.Errorf("%v are still fenced", fenced)
		}
		return nil
	})
}
