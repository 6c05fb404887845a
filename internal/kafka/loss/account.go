package loss

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Account lists what a command loses. It is nil if it is unknown, as when an older node has run the command.
type Account []Entry

// KindRetention is the kind of Entry for records that a setting deletes, by the topic's name. The Inventory has most other kinds.
const KindRetention = "retention"

// All is the name of an Entry that stands for any item of its kind.
const All = "all"

// When says when a loss takes effect.
type When string

// The values of When. The zero value means at once.
const (
	AtNextCheck When = "next retention check"
	// Later is for records that go earlier than they would have, but not at the next check.
	Later When = "later"
)

// Entry is one loss.
type Entry struct {
	Side string `json:"side,omitempty"`
	// Kind and Name identify the entry for a Consent.
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
	When   When   `json:"when,omitempty"`
	// Expected is set if the command's question covers the loss. Otherwise it is an exception.
	Expected bool `json:"expected,omitempty"`
	// Notice is set if an Expected loss needs no question either, since the other cluster keeps what this one will lack.
	Notice bool `json:"notice,omitempty"`
	// Offsets counts the offsets that are lost, or that a group skips or repeats. It is nil if the loss has no such measure.
	Offsets *Number `json:"offsets,omitempty"`
	// Committed counts the records among them that a read_committed consumer could read. It is nil if they were not counted.
	Committed *int64 `json:"committed,omitempty"`
	// Records says which offsets an entry of KindPartition, or a transaction's, is about.
	Records *Records `json:"records,omitempty"`
}

// Records is the offsets [From, End) of a partition.
type Records struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	From      Number          `json:"from"`
	End       Number          `json:"end"`
}

// Of returns the account of a command that runs at the time now. It is never nil.
func Of(now time.Time, sides ...Side) Account {
	account := Account{}
	for i := range sides {
		s := &sides[i]
		for _, name := range slices.Sorted(maps.Keys(s.Before.Topics)) {
			if reason := s.topicGone(name); reason != "" {
				t := s.Before.Topics[name]
				account = append(account, s.judge(Entry{Kind: KindTopic, Name: name, Reason: reason, Offsets: new(t.offsets())}, Anything, t.Cause))
				continue
			}
			account = append(account, s.records(name)...)
			account = append(account, s.retention(name, now)...)
		}
		account = append(account, s.groups()...)
		account = append(account, s.rights()...)
	}
	return account
}

// Add appends an exception that no comparison can show. It returns the entry, which is valid until the account grows again.
func (a *Account) Add(kind, name, format string, args ...any) *Entry {
	*a = append(*a, Entry{Kind: kind, Name: name, Reason: fmt.Sprintf(format, args...)})
	return &(*a)[len(*a)-1]
}

// Expect adds like Add, but a loss that is Expected.
func (a *Account) Expect(kind, name, format string, args ...any) *Entry {
	e := a.Add(kind, name, format, args...)
	e.Expected = true
	return e
}

// Uncounted says that the entry loses an unknown number of offsets.
func (e *Entry) Uncounted() *Entry {
	e.Offsets = new(Number)
	return e
}

// Join returns the entries of all parts. It is never nil, so it never stands for an unknown account.
func Join(parts ...Account) Account { return append(Account{}, slices.Concat(parts...)...) }

// CheckInterval is Kafka's default of log.retention.check.interval.ms.
const CheckInterval = 5 * time.Minute

// WithLater appends to the account for the next retention check, as Later, what only the account for an hour ahead has.
func WithLater(next, inAnHour Account) Account {
	listed := make(map[[2]string]bool, len(next))
	for _, e := range next {
		listed[[2]string{e.Name, e.Reason}] = true
	}
	for _, e := range inAnHour {
		if !listed[[2]string{e.Name, e.Reason}] {
			e.Reason, e.When = e.Reason+" and may be reached within an hour", Later
			next = append(next, e)
		}
	}
	return next
}

// Exceptions returns the entries that are not Expected.
func (a Account) Exceptions() Account {
	return slices.DeleteFunc(slices.Clone(a), func(e Entry) bool { return e.Expected })
}

// Without returns the entries whose kind and name another account lacks.
func (a Account) Without(other Account) Account {
	return slices.DeleteFunc(slices.Clone(a), func(e Entry) bool {
		return slices.ContainsFunc(other, func(o Entry) bool { return o.Kind == e.Kind && o.Name == e.Name })
	})
}

// AsNotices makes each entry a Notice, for a command that only reports what another one decides.
func (a Account) AsNotices() Account {
	for i := range a {
		a[i].Expected, a[i].Notice = true, true
	}
	return a
}

// NeedsQuestion reports whether the operator has to be asked: the account has an Expected loss that is more than a Notice.
func (a Account) NeedsQuestion() bool {
	return slices.ContainsFunc(a, func(e Entry) bool { return e.Expected && !e.Notice })
}

// rights returns the rights that end, and those that begin: an ACL that comes back after it was revoked is a loss too.
func (s *Side) rights() (entries []Entry) {
	only := func(have, lack []Right, reason string) {
		seen := make(map[[2]string]bool, len(lack))
		for _, r := range lack {
			seen[[2]string{r.Kind, r.Name}] = true
		}
		for _, r := range have {
			if key := [2]string{r.Kind, r.Name}; !seen[key] {
				seen[key] = true
				r.Cause.Why = strings.TrimSuffix(reason+": "+r.Cause.Why, ": ")
				entries = append(entries, s.judge(Entry{Kind: r.Kind, Name: r.Name}, Anything, r.Cause))
			}
		}
	}
	only(s.Before.Rights, s.After.Rights, "it is in force now, and will not be afterwards")
	only(s.After.Rights, s.Before.Rights, "it is not in force now, and will be afterwards")
	return entries
}

// Consent lists the exceptions that the operator accepts. An item is "KIND:NAME" for one exception, "KIND" for all of a
// kind, or AcceptAll. It is the value of the flag --accept.
type Consent []string

// AcceptAll is the item of a Consent that covers every exception.
const AcceptAll = "all"

// exceptionsShown is how many exceptions an error names.
const exceptionsShown = 10

// Covers reports whether an entry is Expected, or the operator has accepted it.
func (c Consent) Covers(e Entry) bool {
	return e.Expected || slices.Contains(c, AcceptAll) || slices.Contains(c, e.Kind) || slices.Contains(c, e.Kind+":"+e.Name)
}

// Require returns an error that names the exceptions that c does not cover, or nil if there is none.
func (c Consent) Require(a Account) error {
	missing := slices.DeleteFunc(slices.Clone(a), c.Covers)
	if len(missing) == 0 {
		return nil
	}
	var text strings.Builder
	for _, e := range missing[:min(len(missing), exceptionsShown)] {
		fmt.Fprintf(&text, "%s %.250q: %s; ", e.Kind, e.Name, e.Detail())
	}
	if len(missing) > exceptionsShown {
		fmt.Fprintf(&text, "and %d more, which --dry-run lists; ", len(missing)-exceptionsShown)
	}
	return fmt.Errorf("the result would be incomplete: %sremove the causes, or go on with --accept KIND:NAME, "+
		"--accept KIND or --accept all", &text)
}

// Detail returns the entry's reason, with its offsets and its time.
func (e Entry) Detail() string {
	switch {
	case e.When == AtNextCheck:
		return e.Reason + ", which may delete records at the next retention check"
	case e.When == Later:
		return e.Reason + ", which deletes records earlier"
	case e.Records == nil:
		return e.Reason
	case e.Records.From.exact && e.Records.End.exact:
		return fmt.Sprintf("%s (offsets %d to %d)", e.Reason, e.Records.From.least, e.Records.End.least-1)
	case e.Records.From.exact:
		return fmt.Sprintf("%s (from offset %d on)", e.Reason, e.Records.From.least)
	}
	return e.Reason
}
