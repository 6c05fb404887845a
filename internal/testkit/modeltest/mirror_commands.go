package modeltest

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

const (
	mirrorName = "m"
	// promoteTimeout is when a promotion among obstacles gives up, and commandTimeout when the operator does.
	promoteTimeout = 6 * time.Second
	commandTimeout = 15 * time.Second
	// shortIdle is less than a mirror's interval, so that only the promotion itself can copy the last commits.
	shortIdle = 100 * time.Millisecond
	// abandonedJobMax is how long a controller goes on with a command that has been killed.
	abandonedJobMax = 12 * time.Second
)

// command runs one of the operator's commands against the standby.
func (w *world) command(q mirrorjob.Request) (a mirrorjob.Response, _ error) {
	q.Mirror = mirrorName
	timeout, nodes := commandTimeout, w.mirror.standby.nodes
	if q.Promote != nil {
		timeout += time.Duration(q.Promote.TimeoutMs) * time.Millisecond
	}
	if q.Verify != nil && w.sides != nil && w.sides.slow { // it reads within the rate limit
		timeout += 5 * healthyTimeout
	}
	changes := q.Status == nil && q.Verify == nil && q.Update == nil && !onlyPlans(q)
	err := w.operate(changes, timeout, func(ctx context.Context, host *inprocess.Host) error {
		cluster, err := client.New(w.optionsOn(host, nodes))
		if err != nil {
			return err
		}
		defer cluster.Close()
		a, err = mirrors.Client{Cluster: cluster}.Run(ctx, q)
		return err
	})
	verb, arguments := q.Verb()
	w.tracef("    mirror %s %s: %v", verb, arguments, err)
	return a, err
}

func onlyPlans(q mirrorjob.Request) bool {
	return q.Promote != nil && q.Promote.DryRun || q.Failover != nil && q.Failover.DryRun || q.Drill != nil && q.Drill.DryRun
}

// audited runs a command, and gives its account to the running audit. Of one that may be killed, the operator has seen the plan.
func (w *world) audited(q mirrorjob.Request) (mirrorjob.Response, error) {
	if w.mirror.interruption != nil && (q.Failover != nil || q.Drill != nil) {
		var plan mirrorjob.Request
		if q.Failover != nil {
			plan.Failover = new(*q.Failover)
			plan.Failover.DryRun = true
		} else {
			plan.Drill = new(*q.Drill)
			plan.Drill.DryRun = true
		}
		a, err := w.command(plan)
		w.tell(accountOf(a), err)
	}
	a, err := w.command(q)
	w.tell(accountOf(a), err)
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
	w.mirror.paused, w.mirror.apart = true, true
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

// runPromote promotes all topics, or moves some groups. The operator accepts nothing but that groups have moved before, gaps
// that were skipped, and what a copy's own retention does to groups.
func (w *world) runPromote(q mirrorjob.Promote, timeout time.Duration) error {
	q.TimeoutMs, q.Accept = timeout.Milliseconds(), w.movedGroups()
	for _, p := range w.partitions() {
		if p.mayHaveGap() {
			q.Accept = append(q.Accept, "partition:"+p.String())
		}
		if p.topic.ownHistory && p.expires() || p.keptBelow > p.start { // the copy may start after a group's offset
			q.Accept = append(q.Accept, loss.KindGroup)
		}
	}
	_, err := w.audited(mirrorjob.Request{Promote: &q})
	return err
}

// runReverse runs the command, unless an earlier attempt has completed it. The operator accepts only losses of the old side's
// records, which the audit checks.
func (w *world) runReverse() error {
	if w.image().Mirrors.ByName(mirrorName) == nil {
		return nil
	}
	o := reverse.Options{Accept: loss.Consent{loss.KindPartition, "transaction"}}
	account, err := w.reversal(o, change{from: w.site, other: w.mirror.standby}, false, commandTimeout)
	w.tell(account, err)
	return err
}

// reversal runs chronik mirror reverse between two clusters, or with dry only plans it. It returns the plan's account, also if the
// command then fails.
func (w *world) reversal(o reverse.Options, c change, dry bool, timeout time.Duration) (account loss.Account, _ error) {
	o.Mirror, o.Address, o.Save = mirrorName, clientAddresses(c.from.nodes), w.t.TempDir()
	err := w.operate(!dry, timeout, func(ctx context.Context, host *inprocess.Host) error {
		o.Promoted, o.Old = w.optionsOn(host, c.from.nodes), w.optionsOn(host, c.other.nodes)
		r, err := reverse.Prepare(ctx, o)
		if err != nil {
			return err
		}
		defer r.Close()
		account = accountIn(r.Plan)
		if !dry {
			if _, err = r.Run(ctx); err == nil {
				account = accountIn(r.Plan) // the command prints it again if the old side has changed since the plan
			}
		}
		return err
	})
	w.tracef("    mirror reverse of %v, copy=%t, dry=%t, accept=%q: %v", o.Topics, o.Copy, dry, o.Accept, err)
	return account, err
}
