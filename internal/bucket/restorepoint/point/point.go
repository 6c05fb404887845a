package point

import (
	"encoding/json"
	"fmt"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Point is a restore point: a cluster's metadata, and a consistent cut through its partitions.
type Point struct {
	Name
	// Image is the metadata. After Decode or Read it lacks the users and delegation tokens; WithSecrets adds them.
	Image *meta.Image
	// Partitions has an entry for each partition of each live topic of Image.
	Partitions map[model.TopicID][]Partition
	// Tails lists the tail objects that the partitions' runs refer to, by ascending sequence number.
	Tails []Tail
	// History lists the points that may become the oldest kept point. The last entry is this point.
	History rules.History
	// Defaults is DefaultsOf the node that wrote the point, and its RestoreRetention. It is nil in the points of earlier releases.
	Defaults map[string]string
	// HeldBack lists the partitions that the point lacks the newest records of, although their settings ask for them.
	HeldBack []HeldBack
	// Base is set if the point NeedsBase, unless the store had lost what it is made from.
	Base *Base
	// UsersLeftOut is set by Decode if the cluster had users or delegation tokens, and no secret to encrypt them with.
	UsersLeftOut bool

	secrets []byte // the users and tokens as stored: encrypted, or in clear in the points of earlier releases
}

// TransactionTopic is the log of the transaction coordinators.
const TransactionTopic = "__transaction_state"

// Coverage says which of a partition's records a restore point includes. The values are part of the stored format.
type Coverage int8

// The values of Coverage. Transactions are restored atomically only across Covered partitions. The others have
// what the store had when they were last covered, and what their remote logs have got since.
const (
	// Covered: all records below the cut.
	Covered Coverage = iota
	// Untiered: remote.storage.enable is off.
	Untiered
	// Delayed: copying is delayed or disabled.
	Delayed
	// FirstCopy: the first copy has not caught up, or the partition is in Point.HeldBack.
	FirstCopy
)

func (c Coverage) String() string {
	return [...]string{"covered", "not tiered", "copying is delayed or disabled", "the first copy is not complete"}[c]
}

// HeldBack describes a partition whose leader was missing, or could not upload. Its Cut is only the last known end of its
// log, so groups' offsets may lie above that.
type HeldBack struct {
	Topic     model.TopicID   `json:"topic"`
	Partition model.Partition `json:"partition"`
	// Since is the time up to which the point has the partition's records, or 0 if that is not known. The newest point at
	// or before that time does not hold the partition back.
	Since  model.Timestamp `json:"since"`
	Reason string          `json:"reason"`
	// Transactions is set if any transaction may have changed since then. A restore then aborts those that touch the partition.
	Transactions bool `json:"transactions,omitempty"`
	// Producers has, by transactional id, the producers that have since committed a transaction with the partition.
	Producers map[string][]model.ProducerID `json:"producers,omitempty"`
}

// Partition is a partition's entry in a restore point.
//
// Invariants of a stored point: From ≤ Cut, and Uploaded() == Cut if the partition is Covered. For example, with From
// 500 and Cut 520, a restore finds the records below 500 in the remote log, and [500, 520) in the tail objects of Runs.
type Partition struct {
	Coverage Coverage
	// From is where the tail begins: at the end of the remote log, or at the log start if that is higher.
	From model.Offset
	// Cut is the partition's end offset (exclusive) in the consistent cut. For an uncovered partition without a leader,
	// it is the last known end offset.
	Cut model.Offset
	// Runs locates the tail in the tail objects, in offset order. They may end below Cut unless the partition is Covered.
	Runs []Run
	// Epoch is the leader epoch of the last offset in Runs. A log with a different epoch at that offset has diverged
	// from the tail.
	Epoch model.LeaderEpoch
}

// Uploaded returns the offset up to which the partition is in the store: the end of the last run, or From.
func (p *Partition) Uploaded() model.Offset {
	if len(p.Runs) == 0 {
		return p.From
	}
	return p.Runs[len(p.Runs)-1].End
}

// DropTail removes a tail object from the point, with the whole tail of each partition that may have a piece in it.
func (p *Point) DropTail(t *Tail) {
	for _, partitions := range p.Partitions {
		for n := range partitions {
			if partitions[n].Uses(t) {
				partitions[n].Runs = nil
			}
		}
	}
	p.Tails = p.TailsOf(nil)
}

// OffsetsRetention is the only one of a point's Defaults that no topic can override.
const OffsetsRetention = "offsets.retention.minutes"

// RetentionSettings returns the topic settings that decide which records are kept, and that have a broker default.
func RetentionSettings() []string {
	return []string{
		"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
		"remote.storage.enable",
	}
}

// DefaultsOf returns the values that a node's static settings, or else the built-in defaults, give to RetentionSettings
// and OffsetsRetention. They have the names of broker settings, so the result can serve as settings.Layers.Static.
func DefaultsOf(static map[string]string) map[string]string {
	layers := settings.Layers{Static: static}
	offsets, _ := layers.BrokerSetting(OffsetsRetention)
	defaults := map[string]string{OffsetsRetention: offsets.Value}
	for _, name := range RetentionSettings() {
		e, _ := layers.TopicSetting(name)
		defaults[e.Fallbacks[0]] = e.Value
	}
	return defaults
}

// A stored image holds the Defaults, HeldBack, Base and UsersLeftOut as settings of brokers that cannot exist.
const (
	defaultsBroker = "static"
	heldBackBroker = "held-back"
	heldBackName   = "partitions" // its value is JSON
	baseName       = "base"       // likewise
	leftOutName    = "users"      // it exists if UsersLeftOut
)

// storedImage returns the image without secrets, and with the Defaults, HeldBack, Base and UsersLeftOut.
func (p *Point) storedImage() (*meta.Image, error) {
	public := *p.Image
	public.Configs = public.Configs.WithoutSecrets() // secret settings belong to individual nodes, and are not restored
	public.Users, public.Tokens, public.Mirrors = meta.Users{}, meta.Tokens{}, nil
	records := settingRecords(defaultsBroker, p.Defaults, false)
	if len(p.HeldBack) > 0 {
		list, _ := json.Marshal(p.HeldBack) // no field can fail
		records = append(records, settingRecords(heldBackBroker, map[string]string{heldBackName: string(list)}, false)...)
	}
	if p.Base != nil {
		base, _ := json.Marshal(p.Base) // likewise
		records = append(records, settingRecords(heldBackBroker, map[string]string{baseName: string(base)}, false)...)
	}
	if p.UsersLeftOut {
		records = append(records, settingRecords(heldBackBroker, map[string]string{leftOutName: "left out"}, false)...)
	}
	return public.After(records, public.Index)
}

// setStoredImage undoes storedImage, but for the secrets.
func (p *Point) setStoredImage(image *meta.Image) (err error) {
	p.Defaults = image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: defaultsBroker})
	held := image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: heldBackBroker})
	_, p.UsersLeftOut = held[leftOutName]
	if list, ok := held[heldBackName]; ok && json.Unmarshal([]byte(list), &p.HeldBack) != nil {
		return fmt.Errorf("%w: the list of the partitions that are held back is invalid", ErrCorrupt)
	}
	if base, ok := held[baseName]; ok && json.Unmarshal([]byte(base), &p.Base) != nil {
		return fmt.Errorf("%w: its base is invalid", ErrCorrupt)
	}
	for _, h := range p.HeldBack {
		if t := image.Topics.ByID(h.Topic); t == nil || h.Partition < 0 || int(h.Partition) >= len(t.Partitions) {
			return fmt.Errorf("%w: it holds back a partition that it does not have", ErrCorrupt)
		}
	}
	p.Image, err = image.After(append(settingRecords(defaultsBroker, p.Defaults, true), settingRecords(heldBackBroker, held, true)...), image.Index)
	return err
}

func settingRecords(broker string, values map[string]string, remove bool) (records []meta.Record) {
	for name, value := range values {
		resource := meta.Resource{Type: meta.BrokerResource, Name: broker}
		records = append(records, &meta.ConfigRecord{Resource: resource, Name: name, Value: value, Remove: remove})
	}
	return records
}
