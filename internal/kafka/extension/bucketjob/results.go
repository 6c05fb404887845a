package bucketjob

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
)

// Point is a restore point.
type Point struct {
	// Folder is the name of its cluster's folder below the URL.
	Folder string    `json:"folder"`
	Key    string    `json:"key"`
	Time   time.Time `json:"time"`
}

// Restored describes what a restore has restored or, in a dry run, would restore.
type Restored struct {
	Point     Point  `json:"point"`
	ClusterID string `json:"cluster_id"` // of the cluster that wrote the point
	DryRun    bool   `json:"dry_run"`
	// Already is set if an earlier run has completed the restore. Topics and the counts are empty then.
	Already bool `json:"already"`
	// TakenOver is set if this cluster owns the point's folder or, in a dry run, would own it.
	TakenOver bool    `json:"taken_over"`
	Topics    []Topic `json:"topics"`
	// Fenced lists the folders that a take-over fences or, in a dry run, would fence.
	Fenced []string `json:"fenced,omitempty"`
	// Settings counts the settings of the cluster, of groups and of client metrics subscriptions.
	Settings int `json:"settings"`
	ACLs     int `json:"acls"`
	Quotas   int `json:"quotas"`
	Users    int `json:"users"`
	// Checked counts the objects whose sizes or, with ReadAll, contents were checked.
	Checked int64 `json:"checked"`
	ReadAll bool  `json:"read_all"`
	// Lost lists the offsets that Restore.SkipDamaged leaves out.
	Lost []Loss `json:"lost"`
	// WithoutTopics lists the topics that Restore.WithoutTopics leaves out.
	WithoutTopics []string `json:"without_topics,omitempty"`
	// Notes tells the operator, in sentences, how the restored cluster differs from the source.
	Notes []string `json:"notes"`
	// Account lists all that is lost, also after the point. Lost, WithoutTopics and Topic.LostOffsets are parts of it.
	Account loss.Account `json:"account"`
	// Refusal is set by a dry run if the account needs more consent. It is the error that the restore would end with.
	Refusal string `json:"refusal,omitempty"`
}

// Topic is a restored topic.
type Topic struct {
	Name              string  `json:"name"`
	ID                string  `json:"id"`
	Partitions        int     `json:"partitions"`
	ReplicationFactor int     `json:"replication_factor"`
	Records           Records `json:"records"`
	// Offsets counts the restored offsets. LostOffsets counts the offsets that existed at the restore point, but were
	// not in the store, or cannot be read there.
	Offsets     int64 `json:"offsets"`
	LostOffsets int64 `json:"lost_offsets"`
	// LostUnknown is set if the point holds a partition back. LostOffsets is then only a lower bound.
	LostUnknown bool `json:"lost_offsets_unknown,omitempty"`
}

// Records says which of a topic's records are restored.
type Records string

// The values of Records.
const (
	AllRecords    Records = "all"    // all records up to the restore point
	CopiedRecords Records = "copied" // only the remote logs; the topic is not part of the consistent cut
	IntactRecords Records = "intact" // all but Restored.Lost
	NoRecords     Records = "none"   // the topic was not tiered
)

// Verified is the result of a verification.
type Verified struct {
	Topics []VerifiedTopic `json:"topics"`
	// Point is the restore point that was checked, or nil.
	Point   *Point `json:"point"`
	ReadAll bool   `json:"read_all"`
	// Problems counts the findings, of which Findings has the first thousand.
	Problems int       `json:"problems"`
	Findings []Finding `json:"findings"`
	// Lost has the first thousand ranges of records that neither the store nor a disk has, without Key and Problem.
	Lost []Loss `json:"lost,omitempty"`
	// Accepted repeats Verify.AcceptLoss.
	Accepted []Loss `json:"accepted,omitempty"`
	// Account is the account of Accepted.
	Account loss.Account `json:"account"`
}

// VerifiedTopic holds the verification's totals for a topic that has records in the store.
type VerifiedTopic struct {
	Name       string `json:"name"`
	Deleted    bool   `json:"deleted"` // the topic is soft-deleted, and can still be undeleted
	Partitions int    `json:"partitions"`
	Objects    int64  `json:"objects"`
	Bytes      int64  `json:"bytes"`
	Problems   int    `json:"problems"`
}

// Finding is a difference between the bucket and the metadata.
type Finding struct {
	// Topic is "" and Partition -1 for a finding in the restore point.
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Key       string `json:"key"`
	Problem   string `json:"problem"`
	Remedy    string `json:"remedy"`
}
