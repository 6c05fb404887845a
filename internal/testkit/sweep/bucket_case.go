package sweep

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/tools/cli/logfile/repair"
)

// BucketCase is one damage to the bucket of a running cluster.
type BucketCase struct {
	// Evicted is set if the records have left the disks before the damage. Otherwise they may leave right after it.
	Evicted bool
	Target  string
	Damage  Damage
}

func (c BucketCase) String() string {
	return fmt.Sprintf("bucket,%s,%s,%s", map[bool]string{false: "local", true: "evicted"}[c.Evicted], c.Damage, c.Target)
}

// bucketTrial is the cluster of one case, started from a copy of a BucketPast.
type bucketTrial struct {
	*trial
	// mayLose has the evicted records whose bytes the test has found in the objects that it damaged.
	mayLose []entry
}

// begin starts a cluster from a copy of p, and writes more records, so that p's objects can serve as outdated versions.
// If evict is set, begin also waits until records have left the disks.
func (p *BucketPast) begin(evict bool, log io.Writer) (*bucketTrial, error) {
	time.Sleep(time.Hour) // moves past the time of p: every synctest bubble's clock begins at the same time
	t := &bucketTrial{trial: &trial{cluster: newCluster(p.disks, log), history: p.history.clone()}}
	t.store = p.store.Clone()
	t.history.named = map[string][]repair.Range{}
	steps := []func() error{t.startAll, t.writeRound}
	if evict {
		steps = append(steps, t.allowEviction, t.awaitEviction)
	}
	return t, inOrder(append(steps, idle)...)
}

// Cases lists every combination of a target in the bucket and a kind of damage, before and after eviction.
func (p *BucketPast) Cases(log io.Writer) (cases []BucketCase, err error) {
	t, err := p.begin(false, log)
	defer t.end()
	if err != nil {
		return nil, err
	}
	for _, target := range slices.Sorted(maps.Keys(t.objectTargets())) {
		for _, d := range []Damage{Missing, Empty, Shortened, Flipped, Outdated} {
			cases = append(cases, BucketCase{false, target, d}, BucketCase{true, target, d})
		}
	}
	return cases, nil
}

// Run runs a case, and returns what has gone wrong. The cluster has to repair its bucket unaided, unless records are
// gone or the damage has changed the marker (the object FOLDER/cluster); those cases need an operator's command. Every case
// ends by reading the records twice: after a restart, which empties the caches, and after a restore.
func (p *BucketPast) Run(c BucketCase, seed uint64, log io.Writer) error {
	t, err := p.begin(c.Evicted, log)
	defer t.end()
	if err != nil {
		return fmt.Errorf("before the damage: %w", err)
	}
	keys, ok := t.objectTargets()[c.Target]
	if !ok {
		return ErrNoTarget
	}
	hitsMarker := false
	for _, key := range keys {
		_, _ = fmt.Fprintf(log, "DAMAGE: %s is %s\n", key, c.Damage) // the log only explains a failure
		before := objectOf(t.store, key)
		if err := c.Damage.applyToObject(t.store, p.store, key, seed); err != nil {
			return err
		}
		hitsMarker = hitsMarker || strings.HasSuffix(key, "/cluster") && !bytes.Equal(before, objectOf(t.store, key))
		for _, e := range t.history.committed {
			if strings.HasSuffix(key, ".data") && t.evicted(e) && bytes.Contains(before, []byte(e.value)) {
				t.mayLose = append(t.mayLose, e)
			}
		}
	}
	steps := []func() error{t.allowEviction, t.writeRound}
	if hitsMarker {
		steps = []func() error{t.checkDoubt, t.acceptStore}
	}
	return inOrder(append(steps, t.awaitEviction, idle, t.acceptLoss, t.verifyBucket, idle,
		t.stopAll, t.startAll, t.verify, t.restore, t.verify)...)
}

// reports returns an error unless a node reports a store problem of the given kind. Health and doctor use the same reports.
func (t *bucketTrial) reports(kind survey.StoreProblemKind) error {
	return t.withClient(func(ctx context.Context, client *kgo.Client) error {
		var reports []*nodeinfo.Report
		for _, node := range client.SeedBrokers() {
			reports = append(reports, nodeinfo.Request{Store: true}.Report(ctx, node))
		}
		store := survey.StoreOf(reports)
		if store == nil || !slices.ContainsFunc(store.Problems, func(p survey.StoreProblem) bool { return p.Kind == kind }) {
			return fmt.Errorf("no node reports the problem %s: %+v", kind, store)
		}
		return nil
	})
}

// checkDoubt checks a cluster whose marker is damaged: nothing is evicted or swept, and the store is reported as in doubt.
func (t *bucketTrial) checkDoubt() error {
	evicted := func() int {
		return len(slices.DeleteFunc(slices.Clone(t.history.committed), func(e entry) bool { return !t.evicted(e) }))
	}
	evictedBefore, keysBefore := evicted(), t.store.Keys()
	if err := inOrder(t.allowEviction, t.writeRound, idle); err != nil {
		return err
	}
	if evicted() > evictedBefore {
		return errors.New("records were evicted without the marker")
	}
	keys := t.store.Keys()
	for _, key := range keysBefore {
		if !slices.Contains(keys, key) {
			return fmt.Errorf("%s was deleted without the marker", key)
		}
	}
	return t.reports(survey.StoreInDoubt)
}

// acceptStore runs `cluster store accept`.
func (t *bucketTrial) acceptStore() error {
	return t.withJobs(func(ctx context.Context, jobs client.BucketJobs) error {
		accepted, err := jobs.Accept(ctx, bucketjob.Accept{AllowLoss: len(t.mayLose) > 0})
		if err != nil {
			return err
		}
		return t.noteLost(accepted.Lost)
	})
}

// acceptLoss gives up the offsets that `cluster verify` calls lost. The nodes must have noticed them before the
// command.
func (t *bucketTrial) acceptLoss() error {
	unnoticed := t.reports(survey.RecordsLost)
	if len(t.mayLose) > 0 && len(t.history.named) == 0 { // each scrub downloads only a part of the objects
		unnoticed = t.await("notice the loss", func() error { return t.reports(survey.RecordsLost) })
	}
	return t.withJobs(func(ctx context.Context, jobs client.BucketJobs) error {
		verified, err := jobs.Verify(ctx, bucketjob.Verify{ReadAll: true})
		switch {
		case err != nil || verified.Problems == 0:
			return err
		case len(verified.Lost) == 0:
			return fmt.Errorf("the bucket is not repaired: %+v", verified.Findings[0])
		case unnoticed != nil:
			return unnoticed
		}
		_, err = jobs.Verify(ctx, bucketjob.Verify{ReadAll: true, AcceptLoss: verified.Lost})
		return errors.Join(err, t.noteLost(verified.Lost))
	})
}

// noteLost notes the offsets that a command has called lost. No record that could be saved may be among them.
func (t *bucketTrial) noteLost(lost []bucketjob.Loss) error {
	h := t.history
	for _, l := range lost {
		h.named[l.Topic] = append(h.named[l.Topic], repair.Range{First: model.Offset(l.From), Last: model.Offset(l.End - 1)})
	}
	for _, e := range h.committed {
		if h.givenUp(e) && !slices.Contains(t.mayLose, e) {
			return fmt.Errorf("%+v is called lost, but was on the disks or in an intact object", e)
		}
	}
	return nil
}
