package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
)

// This file computes the account of a restore and of a take-over, without I/O. A restore deletes nothing in the store, and
// exists to go back to its point. After a take-over the other points expire, as they would have anyway. So it needs consent only
// for what no point can bring back, or if it deletes the points.

// The kinds of entry besides those of package loss.
const (
	kindTail   = "tail"   // all that happened after the restore point
	kindPoint  = "point"  // a restore point, by its time
	kindFolder = "folder" // a cluster's folder
)

// ordinaryLagMin is the least time by which records may follow the newest point without that point counting as stale.
// Otherwise it is twice remote.storage.lag.max.ms. A round can take this long, whatever the setting.
const ordinaryLagMin = 5 * time.Second

// tailAfter returns the entry that every restore has. The store cannot show what was never uploaded.
func tailAfter(at model.Timestamp) loss.Entry {
	return loss.Entry{
		Kind: kindTail, Name: "after " + formatTime(at), Expected: true, Offsets: new(loss.Number),
		Reason: "later records, groups' offsets and other changes, and transactions that were open",
	}
}

// skippedAccount returns what --skip-damaged and --without-topic leave out.
func skippedAccount(lost []bucketjob.Loss, topics []string) loss.Account {
	account := bucketjob.AccountOf(lost...)
	for _, name := range topics {
		account.Add(loss.KindTopic, name, "it is left out").Uncounted()
	}
	return account
}

// account compares the restored point with all that the folder shows of its cluster.
func (q *sequel) account(takeOver bool) (account loss.Account) {
	if q.isLater {
		// The operator has passed over earlier points with --at, but may not know of one that was written after the restore began.
		wentOn := q.last.Time > q.restore.Began
		e := loss.Entry{
			Kind: kindPoint, Name: formatTime(q.last.Time), Expected: !takeOver || !wentOn && (q.unread == 0 || !q.deletes),
			Reason: "it is a later restore point than the restored one of " + formatTime(q.restore.Point.Time),
		}
		if wentOn {
			e.Reason += ", so the old cluster has gone on after the restore began"
		}
		if q.unread > 0 {
			e.Reason += fmt.Sprintf("; %d of the later points cannot be read, so what they have is unknown", q.unread)
		}
		account = append(account, e)
	}
	if q.restored == nil && q.last.Key != "" { // otherwise all points have expired
		account.Add(kindPoint, formatTime(q.restore.Point.Time), "the restored point can no longer be read, so what it lacked is unknown").
			Uncounted().Expected = !takeOver
	}
	if q.restored == nil {
		return account
	}
	names := make(map[model.TopicID]string)
	for id := range q.beyond {
		names[id] = id.String()
	}
	for id, t := range q.saved {
		names[id] = t.name
	}
	for t := range q.restored.Image.Topics.All() {
		names[t.ID] = t.Name
	}
	for _, id := range slices.SortedFunc(maps.Keys(names), func(a, b model.TopicID) int { return cmp.Compare(names[a], names[b]) }) {
		account = append(account, q.topicAccount(id, names[id], takeOver)...)
	}
	return append(account, q.changesIn(q.later)...)
}

// topicAccount takes one topic at a time, since a recreated topic shares its name with another.
func (q *sequel) topicAccount(id model.TopicID, name string, takeOver bool) loss.Account {
	parts, beyond := q.restored.Partitions[id], q.beyond[id]
	count := len(parts)
	for n := range beyond {
		count = max(count, int(n)+1)
	}
	side := loss.NewSide("", nil)
	for n := range model.Partition(count) {
		had := loss.Log(savedIn(q.restored, id, n))
		gets, why, intact := had, "records were written after the restore point", []model.Partition(nil)
		if e, ok := beyond[n]; ok {
			had.End, intact = loss.AtLeast(e.end), []model.Partition{n}
		}
		if int(n) < len(parts) && parts[n].Coverage != point.Covered {
			had.End, why = loss.AtLeast(max(parts[n].Cut, beyond[n].end)), fmt.Sprintf("the restore point does not cover it (%s)", parts[n].Coverage)
		}
		held, isHeld := q.heldBack[partitionID{id, n}]
		if isHeld {
			why = fmt.Sprintf("the restore point holds it back (%.200s)", held.Reason)
		}
		had.Cause = q.cause(why, id, intact, takeOver)
		had.Cause.Expected = had.Cause.Expected && !isHeld
		side.AddLog(name, had, gets)
	}
	if len(parts) == 0 {
		created := side.Before.Topics[name]
		created.Cause = q.cause("it was created after the restore point", id, slices.Collect(maps.Keys(beyond)), takeOver)
		side.Before.Topics[name], side.After = created, loss.State{}
	}
	account := loss.Of(time.Time{}, side)
	if exceptions := account.Exceptions(); len(exceptions) > 1 && q.restored.Image.Topics.ByID(id).Internal { // a node leads dozens
		account = slices.DeleteFunc(account, func(e loss.Entry) bool { return !e.Expected })
		account.Add(loss.KindPartition, name+"-*", "%d partitions lose records, such as %s: %s", len(exceptions), exceptions[0].Name,
			exceptions[0].Reason).Uncounted()
	}
	return account
}

// cause completes the reason for a loss in a topic. The store has the records of the intact partitions.
func (q *sequel) cause(why string, id model.TopicID, intact []model.Partition, takeOver bool) loss.Cause {
	if q.later != nil && q.later.Image.Topics.ByID(id) == nil && (q.saved[id] != nil || q.restored.Partitions[id] != nil) {
		why += ", before the topic was deleted"
	}
	if len(intact) > 0 {
		why += ", and the bucket has records that are not restored" + q.keptUntil
	}
	return loss.Cause{Why: why, Expected: !takeOver || !slices.ContainsFunc(intact, func(n model.Partition) bool { return q.isException(id, n) })}
}

// isException reports whether a take-over needs consent for a partition's records that are in the store, and not restored. Of those
// that no point has, the last ones before a crash need none. Only their timestamps tell when they were written, so old ones leave a doubt.
func (q *sequel) isException(id model.TopicID, n model.Partition) bool {
	e, inPoints := q.beyond[id][n], q.restoredEnd(id, n)
	if t := q.saved[id]; t != nil {
		inPoints = max(inPoints, t.ends[n])
	}
	lag, after := max(2*min(q.lag, 24*time.Hour), ordinaryLagMin), e.newest.Time().Sub(max(q.last.Time, q.restored.Time).Time())
	return q.deletes && q.isLater || e.end > inPoints && after.Abs() > lag
}

// deletedSince returns what points have, and a cluster has deleted or was not given. q, which may be nil, accounts for the later records.
func deletedSince(saved map[model.TopicID]*savedTopic, cluster *meta.Image, q *sequel) (account loss.Account) {
	for id, was := range saved {
		t, offsets := rules.TopicOf(cluster, id), model.Offset(0)
		if q != nil && q.saved[id] != nil && q.restored.Partitions[id] == nil {
			continue
		}
		for n, start := range was.starts {
			end := was.ends[n]
			if t != nil {
				end = min(end, t.StartOf(n))
			}
			offsets += max(end-start, 0)
		}
		switch {
		case offsets == 0:
		case t == nil:
			account.Expect(loss.KindTopic, was.name, "only the old restore points have it, with id %s", id).Offsets = new(loss.Exactly(offsets))
		case !t.Internal:
			account.Expect(loss.KindRetention, t.Name, "only the old restore points have its oldest records").Offsets = new(loss.Exactly(offsets))
		}
	}
	slices.SortFunc(account, func(a, b loss.Entry) int { return cmp.Compare(a.Name+a.Reason, b.Name+b.Reason) })
	return account
}

func stateOf(name string, settings map[string]string, logs []loss.Partition) loss.State {
	return loss.State{Topics: map[string]loss.Topic{name: {Settings: settings, Partitions: logs}}}
}

// account returns what the point has and the cluster will not keep, apart from skippedAccount.
func (p *plan) account(withoutUsers bool) loss.Account {
	account := slices.Concat(p.ofAmendments, p.defaults.account(p.topics))
	if withoutUsers {
		account.Expect(loss.KindUser, "*", "--without-users leaves out all users and tokens")
	} else if p.point.UsersLeftOut {
		account.Expect(loss.KindUser, "*", "the restore point has no users and tokens, because its cluster had no remote.restore.secret.key; "+
			"chronik user create adds them")
	}
	return account
}

// requireConsent returns an error that names the exceptions of an account that the request does not accept, if there are any.
func requireConsent(r bucketjob.Restore, account loss.Account) error {
	exceptions := slices.DeleteFunc(slices.Clone(account), r.Accept.Covers)
	if len(exceptions) == 0 || r.AllowLoss {
		return nil
	}
	text := "more would be lost than what was written just after the restore point:" + listed(exceptions, "--dry-run", func(e loss.Entry) string {
		if e.Offsets == nil {
			return fmt.Sprintf("%s %.300s: %s", e.Kind, e.Name, e.Detail())
		}
		return fmt.Sprintf("%s %.300s: %s; offsets: %s", e.Kind, e.Name, e.Detail(), e.Offsets)
	})
	if slices.ContainsFunc(exceptions, isByAge) {
		text += "\n--keep-expired keeps the records that have expired."
	}
	if r.DeleteOldPoints {
		text += "\nFirst save what you need from a spare cluster, or let the old points expire."
	} else if r.TakeOver {
		text += "\nA take-over locks the old cluster out, and lets the sweep delete what the bucket has of this. Restore without " +
			"--take-over, and first save what you need, from the old disks or from a spare cluster."
	}
	return fmt.Errorf("%s\nTo go on, accept each loss, as with %s, or add --allow-loss for all", text,
		printable.Command("--accept %s:%.300s", exceptions[0].Kind, exceptions[0].Name))
}

// listed returns a line for each of the first losses, and names the flags that show all.
func listed[T any](losses []T, flags string, line func(T) string) (text string) {
	for _, l := range losses[:min(len(losses), lossesNamedMax)] {
		text += "\n  " + line(l)
	}
	if len(losses) > lossesNamedMax {
		text += fmt.Sprintf("\n  and %d more, which %s lists", len(losses)-lossesNamedMax, flags)
	}
	return text
}

// shortened returns an account of at most lossesMax entries and one for the rest, so that it fits into a response.
func shortened(account loss.Account) loss.Account {
	if len(account) <= lossesMax {
		return account
	}
	account = slices.Concat(account.Exceptions(), slices.DeleteFunc(account, func(e loss.Entry) bool { return !e.Expected }))
	return append(account[:lossesMax], loss.Entry{
		Kind: loss.KindPartition, Name: "*", Expected: account[lossesMax].Expected, Offsets: new(loss.Number),
		Reason: fmt.Sprintf("%d more losses are not listed", len(account)-lossesMax),
	})
}
