package bucketjob

import "time"

// Point is a restore point.
type Point struct {
	// Folder is the name of its cluster's folder below the URL.
	Folder string    `json:"folder"`
	Key    string    `json:"key"`
	Time   time.Time `json:"time"`
}

// Restored says what a restore has brought back, or would bring back.
type Restored struct {
	Point     Point  `json:"point"`
	ClusterID string `json:"cluster_id"` // of the cluster that wrote the point
	DryRun    bool   `json:"dry_run"`
	// Already is set if an earlier run has completed the restore. Topics and the counts are empty then.
	Already bool `json:"already"`
	// TakenOver is set if this cluster owns the point's folder, or would.
	TakenOver bool    `json:"taken_over"`
	Topics    []Topic `json:"topics"`
	// Settings counts those of the cluster and of groups.
	Settings int `json:"settings"`
	ACLs     int `json:"acls"`
	Quotas   int `json:"quotas"`
	Users    int `json:"users"`
	// Notes has sentences on what does not come back as it was.
	Notes []string `json:"notes"`
}

// Topic is a restored topic.
type Topic struct {
	Name              string  `json:"name"`
	ID                string  `json:"id"`
	Partitions        int     `json:"partitions"`
	ReplicationFactor int     `json:"replication_factor"`
	Records           Records `json:"records"`
	// Offsets counts the offsets that come back, and LostOffsets those before the cut that do not.
	Offsets     int64 `json:"offsets"`
	LostOffsets int64 `json:"lost_offsets"`
}

// Records says which of a topic's records come back.
type Records string

// The values of Records.
const (
	AllRecords    Records = "all"    // all up to the cut
	CopiedRecords Records = "copied" // those that had been copied; the topic is outside the cut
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
}

// VerifiedTopic counts what was checked of a topic that has records in the store.
type VerifiedTopic struct {
	Name       string `json:"name"`
	Deleted    bool   `json:"deleted"` // it can still be undeleted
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
