package modeltest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/loss"
)

// This file reads an account as an operator does.

// accountIn returns the field "account" of a command's JSON, or nil.
func accountIn(result any) loss.Account {
	var printed struct {
		Account loss.Account `json:"account"`
	}
	text, err := json.Marshal(result)
	if err != nil || json.Unmarshal(text, &printed) != nil {
		return nil
	}
	return printed.Account
}

// consentTo returns the narrowest consent that covers an account.
func consentTo(account loss.Account) (consent loss.Consent) {
	for _, e := range account.Exceptions() {
		consent = append(consent, e.Kind+":"+e.Name)
	}
	return consent
}

func describe(account loss.Account) string {
	var entries []string
	for _, e := range account {
		entries = append(entries, fmt.Sprintf("%s %s: %s", e.Kind, e.Name, e.Detail()))
	}
	return cmp.Or(strings.Join(entries, "; "), "empty")
}

func names(account loss.Account, kind, name string) bool {
	return slices.ContainsFunc(account, func(e loss.Entry) bool { return e.Kind == kind && e.Name == name })
}

// namesTopic reports whether an account has a whole topic. A reversal carries a topic's deletion to the old side, as an erasure.
func (c comparison) namesTopic(account loss.Account, topic string) bool {
	return names(account, loss.KindTopic, topic) || c.was == c.is && names(account, "erasure", topic)
}

// namesRecord reports whether an account has a record: by its topic, or by a range of offsets.
func (c comparison) namesRecord(account loss.Account, r *heldRecord) bool {
	partition := fmt.Sprintf("%s-%d", r.Topic, r.Partition)
	return c.namesTopic(account, r.Topic) || slices.ContainsFunc(account, func(e loss.Entry) bool {
		switch {
		case e.Kind == loss.KindRetention && e.When != loss.Later:
			return e.Name == r.Topic
		case e.Kind == loss.KindRetention: // "later" may have come
			return e.Name == r.Topic && c.expiredMeanwhile(r)
		case e.Name != partition, e.Kind != loss.KindPartition && (e.Kind != loss.KindTransaction || e.Records == nil || e.Side == loss.Source):
			return false
		case e.Records == nil:
			return true
		}
		from, _ := e.Records.From.Value()
		end, known := e.Records.End.Value()
		return from <= r.Offset && (r.Offset < end || !known)
	})
}

// inTail reports whether a record belongs to a tail that the command exists to truncate. A log that this empties may start anywhere.
func inTail(account loss.Account, r *heldRecord, l *heldLog) bool {
	return slices.ContainsFunc(account, func(e loss.Entry) bool {
		if !e.Expected || e.Records == nil || e.Records.Topic != r.Topic || int32(e.Records.Partition) != r.Partition {
			return false
		}
		from, _ := e.Records.From.Value()
		return from <= r.Offset && e.Records.End == loss.Exactly(l.end)
	})
}

// expiredMeanwhile reports whether the retention after the command may have reached a record only after the command began.
func (c comparison) expiredMeanwhile(r *heldRecord) bool {
	t := c.after[c.is].topics[r.Topic]
	return t != nil && (t.retention.bytes >= 0 || t.retention.compacts || c.before[c.was].at.Sub(r.Timestamp).Milliseconds() < t.retention.millis)
}

// saysKeepsLess reports whether the account names a setting by which the clients' new side keeps less of a topic than the source.
func (a *audit) saysKeepsLess(topic string) bool {
	return slices.ContainsFunc(a.told, func(e loss.Entry) bool {
		return e.Kind == loss.KindSetting && strings.HasPrefix(e.Name, topic+": ") && strings.HasSuffix(e.Reason, "keeps less")
	})
}

// saysLeftBehind reports whether the last attempt's account has an item as one that does not come along.
func (a *audit) saysLeftBehind(i item) bool {
	return slices.ContainsFunc(a.final, func(e loss.Entry) bool { return e.Notice && e.Kind == i.kind && e.Name == i.name })
}

// admitsUnknown reports whether an account says that a loss of unknown size is to be expected.
func admitsUnknown(account loss.Account) bool {
	return slices.ContainsFunc(account, func(e loss.Entry) bool {
		if e.Offsets == nil || !e.Expected || e.Kind == loss.KindRetention {
			return false
		}
		_, known := e.Offsets.Value()
		return !known
	})
}
