package loss

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Holdings is what a cluster has of the Listed rows of the Inventory. Package holdings reads it as a client, and
// meta.Image.Holdings from the metadata.
type Holdings struct {
	// Items has the values by kind and name. For example, the kind "quota" has "1024" for "user=ann: producer_byte_rate".
	Items map[string]map[string]string `json:"items,omitempty"`
	// Unknown says, by kind, why a row could not be read.
	Unknown map[string]string `json:"unknown,omitempty"`
}

// KindPassword is a kind in Holdings, and no row. It has a text for each user that changes with the password, and reveals nothing of
// it. Apache Kafka does not tell it, and the same password has another text in each cluster.
const KindPassword = "password"

// Add adds an item.
func (h *Holdings) Add(kind, name, value string) {
	if h.Items == nil {
		h.Items = map[string]map[string]string{}
	}
	if h.Items[kind] == nil {
		h.Items[kind] = map[string]string{}
	}
	h.Items[kind][name] = value
}

// AddSettings adds the items of a resource that exists only as its settings: a group's settings, a group of users, a topic
// policy, or a subscription.
func (h *Holdings) AddSettings(kind, resource string, values map[string]string) {
	var whole []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch kind {
		case KindGroupSetting:
			h.Add(kind, name+" of "+resource, values[name])
		case KindMember:
			h.Add(kind, name+" in Group:"+resource, "")
		default:
			whole = append(whole, name+"="+values[name])
		}
	}
	if whole != nil {
		h.Add(kind, resource, strings.Join(whole, " "))
	}
}

// Doubt marks a row as unknown.
func (h *Holdings) Doubt(kind, why string) {
	if h.Unknown == nil {
		h.Unknown = map[string]string{}
	}
	h.Unknown[kind] = why
}

// Has reports whether there is an item.
func (h Holdings) Has(kind, name string) bool {
	_, has := h.Items[kind][name]
	return has
}

// Drop removes the items of a kind that do not concern a command.
func (h Holdings) Drop(kind string, unrelated func(name string) bool) {
	maps.DeleteFunc(h.Items[kind], func(name, _ string) bool { return unrelated(name) })
}

// Unknown returns the holdings of a cluster that cannot be asked. A backup has the rows that it carries. A mirror's copy may be
// outdated, or have kept a value of its own.
func (w Way) Unknown(why string) (h Holdings) {
	for _, row := range Inventory() {
		if row.Listed && (w != Backup || !row.Fates[w].Carried) {
			h.Doubt(row.Kind, why)
		}
	}
	return h
}

// itemsMax bounds the entries of one row.
const itemsMax = 100

// LeftBehind returns an entry for each item that a side has, and that the cluster to which its applications move lacks or has with
// another value. It compares every row, whatever its fate, so an account is complete even if carrying fails. The entries are Notices.
func LeftBehind(side string, from, to Holdings) (account Account) {
	// Kafka 4 stores its default of this setting by itself. Nobody misses it, and to copy it would weaken a cluster.
	isKafkasOwn := func(name, value string) bool { return name == "min.insync.replicas" && value == "1" }
	for _, row := range Inventory() {
		add := func(name, reason string) {
			account = append(account, Entry{Side: side, Kind: row.Kind, Name: name, Reason: reason, Expected: true, Notice: true})
		}
		had, has := from.Items[row.Kind], to.Items[row.Kind]
		const unknown = "it is unknown what is not carried over (%.200s)"
		if why, doubted := from.Unknown[row.Kind]; doubted {
			add(All, fmt.Sprintf(unknown, why))
		} else if why, doubted := to.Unknown[row.Kind]; doubted && len(had) > 0 {
			add(All, fmt.Sprintf(unknown, why))
			continue
		}
		differing := slices.DeleteFunc(slices.Sorted(maps.Keys(had)), func(name string) bool {
			return to.Has(row.Kind, name) && has[name] == had[name] || isKafkasOwn(name, had[name])
		})
		for _, name := range differing[:min(len(differing), itemsMax)] {
			if to.Has(row.Kind, name) {
				add(name, fmt.Sprintf("it is %.100q, and will be %.100q", had[name], has[name]))
			} else {
				add(name, "it is not carried over; "+row.Remedy)
			}
		}
		if more := len(differing) - itemsMax; more > 0 {
			add(All, fmt.Sprintf("%d more are not carried over", more))
		}
	}
	return account
}
