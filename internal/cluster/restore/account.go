package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

// This file computes the account of a restore and of a take-over, without I/O. A restore deletes nothing in the store, and
// exists to go back to its point. A take-over deletes what the restore has not brought back. So more of its losses are exceptions.

// The kinds of entry besides those of package loss.
const (
	kindTail   = "tail"   // all that happened after the restore point
	kindPoint  = "point"  // a restore point, by its time
	kindFolder = "folder" // a cluster's folder
	// kindTransaction is for the transactions that touch a partition.
	kindTransaction = "transaction"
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
			Kind: kindPoint, Name: formatTime(q.last.Time), Expected: !takeOver || !wentOn && q.later != nil,
			Reason: "it is a later restore point than the restored one of " + formatTime(q.restore.Point.Time),
		}
		if wentOn {
			e.Reason += ", so the old cluster has gone on after the restore began"
		}
		account = append(account, e)
	}
	if q.restored == nil {
		return append(account, loss.Entry{
			Kind: kindPoint, Name: formatTime(q.restore.Point.Time), Expected: !takeOver || q.last.Key == "", Offsets: new(loss.Number),
			Reason: "the restored point can no longer be read, so what it lacked is unknown",
		})
	}
	names := make(map[model.TopicID]string)
	for id := range q.beyond {
		names[id] = id.String()
	}
	later := cmp.Or(q.later, q.restored)
	for _, t := range slices.Concat(later.Image.Topics.Sorted(), q.restored.Image.Topics.Sorted()) {
		names[t.ID] = t.Name
	}
	for _, id := range slices.SortedFunc(maps.Keys(names), func(a, b model.TopicID) int { return cmp.Compare(names[a], names[b]) }) {
		account = append(account, q.topicAccount(id, names[id], takeOver)...)
	}
	return append(account, q.rights()...)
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
		gets, why, intact := had, "records were written after the restore point", []extent(nil)
		if e, ok := beyond[n]; ok {
			had.End, intact = loss.AtLeast(e.end), []extent{e}
		}
		if int(n) < len(parts) && parts[n].Coverage != point.Covered {
			had.End, why = loss.AtLeast(max(parts[n].Cut, beyond[n].end)), fmt.Sprintf("the restore point does not cover it (%s)", parts[n].Coverage)
		}
		held, isHeld := q.heldBack[partitionID{id, n}]
		if isHeld {
			why = fmt.Sprintf("the restore point holds it back (%.200s)", held.Reason)
		}
		had.Cause = q.cause(why, intact, takeOver)
		had.Cause.Expected = had.Cause.Expected && !isHeld
		side.AddLog(name, had, gets)
	}
	if len(parts) == 0 {
		created := side.Before.Topics[name]
		created.Cause = q.cause("it was created after the restore point", slices.Collect(maps.Values(beyond)), takeOver)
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

// cause completes the reason for a loss of which the store has the intact records.
func (q *sequel) cause(why string, intact []extent, takeOver bool) loss.Cause {
	if len(intact) > 0 {
		why += ", and the bucket has records that are not restored"
	}
	return loss.Cause{Why: why, Expected: !takeOver || !slices.ContainsFunc(intact, q.isException)}
}

// isException reports whether a take-over needs consent to delete records that are intact in the store, and not restored.
// The last ones before a crash need none. Only their timestamps tell when they were written, so old ones leave a doubt.
func (q *sequel) isException(e extent) bool {
	lag, after := max(2*min(q.lag, 24*time.Hour), ordinaryLagMin), e.newest.Time().Sub(q.restored.Time.Time())
	return q.isLater || after.Abs() > lag
}

func stateOf(name string, settings map[string]string, logs []loss.Partition) loss.State {
	return loss.State{Topics: map[string]loss.Topic{name: {Settings: settings, Partitions: logs}}}
}

// account returns what the point has and the cluster will not keep, apart from skippedAccount.
func (p *plan) account(withoutUsers bool) loss.Account {
	account := slices.Concat(p.ofAmendments, p.defaults.account(p.topics))
	if withoutUsers {
		account.Expect(loss.KindUser, "*", "--without-users leaves out all users and tokens")
	}
	return account
}

// requireConsent returns an error that names an account's exceptions, unless there are none or the request allows them.
func requireConsent(r bucketjob.Restore, account loss.Account) error {
	exceptions := account.Exceptions()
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
	if r.TakeOver {
		return errors.New(text + "\nA take-over deletes what the bucket has of this, and the other restore points. Restore without " +
			"--take-over, and save what you need of those points from a spare cluster. To give it all up, add --allow-loss")
	}
	return errors.New(text + "\nTo go on, add --allow-loss. Nothing is deleted in the old folder before a take-over")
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
