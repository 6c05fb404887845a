package modeltest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/reverse"
)

const (
	mirrorName = "m"
	// promoteTimeout is when a promotion gives up, and commandTimeout when the operator does.
	promoteTimeout = 6 * time.Second
	commandTimeout = 15 * time.Second
)

// command runs one of the operator's commands against the standby.
func (w *world) command(q mirrorjob.Request) (mirrorjob.Response, error) {
	cluster, err := client.New(w.operatorOptions(w.mirror.standby.nodes...))
	if err != nil {
		w.fail(kindMirror, "no client for the operator: %v", err)
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	q.Mirror = mirrorName
	a, err := mirrors.Client{Cluster: cluster}.Run(ctx, q)
	verb, arguments := q.Verb()
	w.tracef("    mirror %s %s: %v", verb, arguments, err)
	return a, err
}

// traceStatus adds what the mirror says of itself to the trace.
func (w *world) traceStatus() {
	if a, err := w.command(mirrorjob.Request{Status: &mirrorjob.Status{}}); err == nil {
		w.tracef("    %+v", *a.Status)
	}
}

func (w *world) createMirror(a arguments) bool {
	if w.mirror.state != notCreated {
		return false
	}
	w.heal()
	w.healStandby()
	w.repairLink(nil)
	create := mirrorjob.Create{Spec: model.MirrorSpec{
		Source: clientAddresses(w.nodes), IntervalMs: int64(a["interval-ms"]), ReplicationFactor: int16(a["replicas"]),
	}}
	w.must("create the mirror", func() error {
		_, err := w.command(mirrorjob.Request{Create: &create})
		return err
	})
	w.mirror.state = following
	return true
}

func (w *world) pause(arguments) bool {
	if !w.following() {
		return false
	}
	w.mirror.paused = true
	_, err := w.command(mirrorjob.Request{Update: &mirrorjob.Update{Paused: new(true)}})
	if err != nil { // a late pause could follow the next resume
		w.healStandby()
		time.Sleep(lateMax)
	}
	return err == nil
}

// pauseAndResume is the operation resume. It pauses a running mirror first, since few scenarios draw both operations in this order.
func (w *world) pauseAndResume(a arguments) bool {
	if w.following() && !w.mirror.paused {
		w.pause(a)
	}
	return w.resumeMirror(a)
}

func (w *world) resumeMirror(arguments) bool {
	return w.following() && w.mirror.paused && w.runResume(mirrorjob.Resume{}) == nil
}

func (w *world) runResume(r mirrorjob.Resume) error {
	_, err := w.command(mirrorjob.Request{Resume: &r})
	w.mirror.paused = w.mirror.paused && err != nil
	return err
}

// runPromote promotes all topics, or moves only some groups.
func (w *world) runPromote(groups ...string) error {
	_, err := w.command(mirrorjob.Request{Promote: &mirrorjob.Promote{Groups: groups, TimeoutMs: promoteTimeout.Milliseconds()}})
	return err
}

// runFailover returns the topics that it says may not match the others. If there is no checkpoint, that is all of them.
func (w *world) runFailover() (inconsistent []string, _ error) {
	keepAll := false
	w.onStandby(func() {
		m := w.image().Mirrors.ByName(mirrorName)
		keepAll = m != nil && m.Checkpoint == nil && slices.ContainsFunc(w.image().Topics.OfMirror(mirrorName), (*meta.Topic).ReadOnly)
	})
	a, err := w.command(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: keepAll}})
	if err != nil && strings.Contains(err.Error(), "has deleted its records below") { // it has skipped a gap since the checkpoint
		a, err = w.command(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
	}
	if err != nil {
		return nil, err
	}
	w.tracef("    %+v", *a.Failover)
	if a.Failover.Checkpoint.IsZero() {
		return topicNames(), nil
	}
	for _, p := range a.Failover.Partitions {
		if p.Inconsistent != "" {
			inconsistent = append(inconsistent, p.Topic)
		}
	}
	return inconsistent, nil
}

func (w *world) runReverse() error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	r, err := reverse.Prepare(ctx, reverse.Options{
		Mirror: mirrorName, Promoted: w.operatorOptions(w.nodes...), Old: w.operatorOptions(w.mirror.standby.nodes...),
		Address: clientAddresses(w.nodes), Save: w.t.TempDir(),
	})
	if err == nil {
		defer r.Close()
		_, err = r.Run(ctx)
	}
	w.tracef("    mirror reverse: %v", err)
	if errors.Is(err, mirrors.ErrNoMirror) {
		return nil // an earlier attempt has succeeded
	}
	return err
}
