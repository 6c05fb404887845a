package modeltest

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/reverse"
)

// attempt runs a command, or with dry only plans it, and returns its account.
type attempt func(dry bool, accept loss.Consent) (loss.Account, error)

// decide is the operator of a scenario with sides, who knows nothing but the account. They plan the command, run it without consent,
// and then accept what the plan has. A command that is refused must have changed nothing, which decide checks. Otherwise it returns the audit,
// for the caller to finish.
func (w *world) decide(c change, run attempt) (*audit, error) {
	plan, err := run(true, nil)
	if err != nil {
		return nil, err
	}
	const tries = 3 // retention goes on between a plan and its command
	var consent loss.Consent
	for range tries {
		a, owners := w.beginAudit(c), w.owners(c)
		var account loss.Account
		if account, err = run(false, consent); err == nil {
			if missing := consent.Require(account); missing != nil {
				w.report(kindConsent, "%s succeeds with the consent %q: %v", c.name, consent, missing)
			}
			for _, e := range account.Exceptions() {
				if (e.Kind == loss.KindUser || e.Kind == loss.KindMember) && !w.removedRights(a).Covers(e) {
					w.report(kindAccount, "%s needs consent for the %s %s, which nobody has removed: %s", c.name, e.Kind, e.Name, e.Detail())
				}
			}
			w.tell(account, nil)
			return a, nil
		}
		w.count(commandRefused)
		a.name, a.moves, a.rewinds = "the refusal of "+c.name, false, false
		w.finishAudit(a)
		// A reversal's account is final only once the side that it copies from or to is read-only. If it has grown by then, the
		// command stops there.
		stopsHeld := strings.Contains(err.Error(), "the old side takes no more writes, and nothing was truncated") ||
			strings.Contains(err.Error(), "the way back is unfinished") && consent.Require(plan) == nil
		for key, now := range w.owners(c) {
			if was, ok := owners[key]; ok && was != now && !stopsHeld {
				w.report(kindConsent, "%s is refused, and has changed %s from %s to %s: %v", c.name, key, was, now, err)
			}
		}
		consent = append(consent, consentTo(plan)...)
		plan, _ = run(true, nil) // the command will show an error
		consent = append(consent, consentTo(plan)...)
	}
	return nil, err
}

// owners returns what decides whether each side takes a topic's writes.
func (w *world) owners(c change) map[string]string {
	owners := map[string]string{}
	for _, s := range c.sites() {
		w.at(s, func() {
			for t := range w.image().Topics.All() {
				values, _ := w.describeTopic(w.nodes[0], t.Name)
				if values != nil {
					owners[fmt.Sprintf("%s (%s) at node %s", t.Name, t.ID, s.nodes[0])] = fmt.Sprint(t.ReadOnly(), values[fence.Setting])
				}
			}
		})
	}
	return owners
}

// job returns the attempt of a command that runs at the standby.
func (w *world) job(request func(dry bool, accept loss.Consent) mirrorjob.Request) attempt {
	return func(dry bool, accept loss.Consent) (loss.Account, error) {
		a, err := w.command(request(dry, accept))
		return accountOf(a), err
	}
}

// accountOf returns the account of a mirror's command, or nil.
func accountOf(a mirrorjob.Response) loss.Account {
	switch {
	case a.Promote != nil:
		return accountIn(a.Promote)
	case a.Failover != nil:
		return accountIn(a.Failover)
	case a.Drill != nil:
		return accountIn(a.Drill)
	}
	return nil
}

// mirrorSides creates the mirror, with the topic settings of --set.
func (w *world) mirrorSides(a arguments) bool {
	if w.mirror == nil || w.mirror.state != notCreated {
		return false
	}
	spec := model.MirrorSpec{
		Source: clientAddresses(w.nodes), IntervalMs: sidesInterval.Milliseconds(), Rate: int64(a["rate"]),
		Rights: []model.MirrorRights{model.RightsAll, model.RightsMirrored}[a["narrow"]],
	}
	if w.cluster["sides"] == changingSides { // a copy that is to keep more than its source must halt at a gap
		spec.Settings = w.addDurability(retentionSettings(a), a)
	}
	w.must("create the mirror", func() error {
		_, err := w.command(mirrorjob.Request{Create: &mirrorjob.Create{Spec: spec}})
		return err
	})
	w.mirror.state, w.sides.narrow, w.sides.slow = following, spec.Rights.Narrow(), spec.Rate > 0
	w.sides.overrides = spec.Settings
	w.awaitSettings()
	return true
}

// settleMirror gives the mirror time to copy everything, and to take a checkpoint. It reports whether the mirror has done what it can.
func (w *world) settleMirror() bool {
	time.Sleep(time.Until(w.sides.openUntil))
	_, _ = w.command(mirrorjob.Request{Resume: &mirrorjob.Resume{SkipGaps: true}}) // the status shows what it has left
	time.Sleep(2 * sidesInterval)
	settled := w.within(healthyTimeout, func() bool {
		s := w.mirrorSummary()
		return s.LagRecords == 0 || s.Halted > 0
	})
	time.Sleep(checkpointAgeMax)
	if w.sides.slow { // the limit also holds for the search for a checkpoint, which counts as overdue after 20 s
		time.Sleep(4 * checkpointAgeMax)
	}
	return settled
}

func (w *world) mirrorSummary() (s mirrorjob.Summary) {
	w.must("get the mirror's status", func() error {
		a, err := w.command(mirrorjob.Request{Status: &mirrorjob.Status{Fresh: true}})
		if err == nil {
			s = mirrorjob.Summarize(a.Status.Mirrors[0].Topics...)
		}
		return err
	})
	return s
}

// finishOnSides ends the audit of a command that has succeeded.
func (w *world) finishOnSides(a *audit) {
	w.awaitSettings()
	w.finishAudit(a)
	w.checkFollower(a)
	if a.moves {
		clear(w.sides.own)
	}
	w.checkRevoked(a)
	w.checkTransactions(a)
}

// promoteSides promotes the mirror. Only a halt may keep it from that.
func (w *world) promoteSides(a arguments) bool {
	if !w.following() {
		return false
	}
	if a["settle"] == 1 {
		w.settleMirror()
	}
	audit, err := w.decide(w.switchOver("a promotion"), w.job(func(dry bool, accept loss.Consent) mirrorjob.Request {
		q := &mirrorjob.Promote{Fence: a["fence"] == 1, DryRun: dry, Accept: accept, TimeoutMs: healthyTimeout.Milliseconds()}
		return mirrorjob.Request{Promote: q}
	}))
	if err != nil {
		if w.mirrorSummary().Halted == 0 {
			w.report(kindSwitch, "a promotion fails without an obstacle: %v", err)
		}
		return false
	}
	w.exchangeSites()
	w.mirror.state = switched
	w.finishOnSides(audit)
	return true
}

// switchOver describes a command after which clients use the mirror.
func (w *world) switchOver(name string) change {
	return change{name: name, from: w.site, other: w.mirror.standby, follows: true, moves: true}
}

// failOverSides cuts the link, lets clients write lost records, and fails over. With offline set, a partition of the source has been
// offline, which must cost the others nothing.
func (w *world) failOverSides(a arguments) bool {
	if !w.following() {
		return false
	}
	settled := (a["settle"] == 1 || a["offline"] > 0) && w.settleMirror()
	if a["offline"] > 0 {
		w.takePartitionOffline(a["offline"], checkpointAgeMax)
	}
	w.cutLink(arguments{"reset": 1})
	if a["lost"] > 0 && len(w.faulty) == 0 && w.writeToSide(arguments{"topic": a["topic"], "records": a["lost"]}) {
		w.commitOnSide(a)
		settled = false
	}
	c := w.switchOver("a failover")
	c.rewinds, c.settled = true, settled && a["offline"] != offlineInTransaction // which holds back all that it touches
	keepAll := w.lacksCheckpoint()
	audit, err := w.decide(c, w.job(func(dry bool, accept loss.Consent) mirrorjob.Request {
		return mirrorjob.Request{Failover: &mirrorjob.Failover{DryRun: dry, Accept: accept, KeepAll: keepAll}}
	}))
	if err != nil {
		w.fail(kindSwitch, "a failover fails although the operator accepts its account: %v", err)
	}
	w.heal()
	w.awaitInSync()
	w.repairLink(nil)
	w.exchangeSites()
	w.mirror.state = switched
	w.finishOnSides(audit)
	return true
}

// drillSides starts a drill, works in it, and ends it.
func (w *world) drillSides(a arguments) bool {
	if !w.following() || !w.settleMirror() || w.mirrorSummary().Halted > 0 {
		return false
	}
	for _, end := range []bool{false, true} {
		c := change{name: "a drill", from: w.site, other: w.mirror.standby, follows: true}
		audit, err := w.decide(c, w.job(func(dry bool, accept loss.Consent) mirrorjob.Request {
			return mirrorjob.Request{Drill: &mirrorjob.Drill{End: end, DryRun: dry, Accept: accept}}
		}))
		if err != nil {
			w.fail(kindSwitch, "a drill fails although the operator accepts its account (end: %t): %v", end, err)
		}
		w.finishOnSides(audit)
		if !end {
			w.onStandby(func() { w.produceTo(steadyTopic, a) })
		}
	}
	return true
}

// reverseSides makes the former source a mirror. With copy=1 clients go back there instead, and the operator deletes the closed topics,
// which are mirrored anew. The command may refuse a combination, and the sides then stay as they are.
func (w *world) reverseSides(a arguments) bool {
	if w.mirror == nil || w.mirror.state != switched {
		return false
	}
	c := change{name: "a reversal", from: w.site, other: w.mirror.standby, moves: a["copy"] == 1}
	audit, err := w.decide(c, func(dry bool, accept loss.Consent) (loss.Account, error) {
		return w.reversal(reverse.Options{Copy: c.moves, Accept: accept}, c, dry, healthyTimeout)
	})
	if err != nil {
		return false
	}
	if !c.moves {
		w.mirror.state, w.sides.reversed = following, true
		w.within(healthyTimeout, func() bool { return w.mirrorSummary().LagRecords == 0 })
		w.finishOnSides(audit)
		return true
	}
	w.exchangeSites()
	w.finishOnSides(audit)
	for name := range maps.Keys(audit.after[c.from].topics) {
		w.deleteOn(c.from, name)
	}
	for _, t := range audit.after[c.other].topics {
		w.sides.returned[t.id] = true
	}
	for _, e := range audit.told.Exceptions() {
		if e.Kind == loss.KindTopic || e.Kind == "erasure" && audit.after[c.from].topics[e.Name] == nil {
			w.sides.abandoned[e.Name] = true
		}
		if e.Kind == loss.KindTopic { // it had stayed writable, so its fence has stayed too; a later write shows a failure
			_, _ = w.command(mirrorjob.Request{Unfence: &mirrorjob.Unfence{Topics: []string{e.Name}}})
		}
	}
	time.Sleep(2 * mirroredGrace)
	w.must("resume the mirror", func() error { return w.runResume(mirrorjob.Resume{}) })
	w.mirror.state = following
	w.awaitSettings()
	return true
}

// restoreSide destroys the cluster, and restores one with other defaults. With offline set, a partition has been offline, which must cost the
// others nothing. With take-over=1 a second command takes the folder over.
func (w *world) restoreSide(a arguments) bool {
	if w.store == nil || w.mirror != nil {
		return false
	}
	const restorePointAgeMax = 8 * time.Second
	settled := a["settle"] == 1 || a["offline"] > 0
	if settled {
		time.Sleep(time.Until(w.sides.openUntil))
	}
	if settled || w.image().Bucket.Newest.Key == "" {
		time.Sleep(restorePointAgeMax)
	}
	if a["offline"] > 0 {
		w.takePartitionOffline(a["offline"], restorePointAgeMax)
	}
	asked := bucketjob.Restore{From: w.store.url, Folder: w.image().Bucket.ID}
	restore := func(dry bool, accept loss.Consent) (loss.Account, error) {
		q := asked
		q.DryRun, q.AllowLoss = dry, accept != nil
		restored, err := w.bucketJobs().Restore(context.Background(), q)
		w.tracef("    restore %+v: %+v, %v", q, restored, err)
		return accountIn(restored), err
	}
	whole := w.beginAudit(change{name: "a restore", from: w.site, rewinds: true, settled: settled && a["offline"] != offlineInTransaction})
	w.destroyDisks()
	w.store.leave(asked.Folder, false)
	w.useDefaults(a)
	w.restartWith(w.store)
	run := func(name string) *audit {
		done, err := w.decide(change{name: name, from: w.site}, restore)
		if err != nil {
			w.fail(kindRestore, "%s fails although the operator accepts its account: %v", name, err)
		}
		w.awaitInSync()
		return done
	}
	done := run(whole.name)
	whole.told, whole.final = done.told, done.final
	if !settled { // a revocation may be among what is lost
		clear(w.sides.revoked)
	}
	w.finishOnSides(whole)
	if a["take-over"] == 1 {
		asked.TakeOver = true
		time.Sleep(restorePointAgeMax) // until then the former cluster may still run
		w.store.leave(asked.Folder, true)
		done = run("a take-over")
		time.Sleep(restorePointAgeMax) // for the sweep
		w.finishOnSides(done)
	}
	return true
}
