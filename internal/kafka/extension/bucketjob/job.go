// Package bucketjob defines the work that a client can ask a node to do with the object store: list restore points,
// restore the cluster, and verify the bucket. Each is a job that runs on the node that was asked, and that the client
// polls. Requests and responses are JSON, in a tagged field of an UpdateFeatures request without updates, which changes
// nothing in Kafka.
package bucketjob

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/jobs"
)

// requestBytesMax limits an encoded Request. It is enough for a URL, a folder and a topic name.
const requestBytesMax = 512 << 10

// PollWait is how long a node delays the response for a job that has not ended.
const PollWait = 500 * time.Millisecond

// Request starts a job or polls one. Exactly one field is set.
type Request struct {
	// Job is the id of a job to poll. Knowing the random id is the only authorization that polling needs, so that
	// restored ACLs cannot keep the operator from learning the outcome.
	Job     string   `json:"job,omitempty"`
	List    *List    `json:"list,omitempty"`
	Restore *Restore `json:"restore,omitempty"`
	// Cancel cancels a restore that has not committed any restored metadata yet.
	Cancel bool    `json:"cancel,omitempty"`
	Verify *Verify `json:"verify,omitempty"`
	Accept *Accept `json:"accept,omitempty"`
}

// List asks for the restore points below a URL.
type List struct {
	From   string `json:"from"`
	Folder string `json:"folder,omitempty"` // "": all
}

// Restore asks for a restore. Repeating it continues an interrupted restore, and changes nothing after a complete one.
type Restore struct {
	// From is the remote.storage.url of the cluster to restore.
	From string `json:"from"`
	// Folder is that cluster's folder below From. It is needed only if several are candidates.
	Folder string `json:"folder,omitempty"`
	// At selects the newest point at or before this time. The zero time selects the newest of all points.
	At time.Time `json:"at,omitzero"`
	// TakeOver lets this cluster delete objects in the source cluster's folder.
	TakeOver bool `json:"take_over,omitempty"`
	// TakeFrom is the folder of a cluster that has taken the same folder over before, and is gone.
	TakeFrom string `json:"take_from,omitempty"`
	// DeleteOldPoints ends a TakeOver by deleting the folders' restore points, which otherwise stay until they expire.
	DeleteOldPoints bool `json:"delete_old_points,omitempty"`
	// Accept consents to some exceptions in the account, and AllowLoss to all.
	Accept    loss.Consent `json:"accept,omitempty"`
	AllowLoss bool         `json:"allow_loss,omitempty"`
	// WithoutUsers skips the users, which allows a restore if their encryption secret is lost.
	WithoutUsers bool `json:"without_users,omitempty"`
	// WithoutTopics names topics that are neither checked nor restored.
	WithoutTopics []string `json:"without_topics,omitempty"`
	// ReadAll makes the check before the restore read every byte.
	ReadAll bool `json:"read_all,omitempty"`
	// SkipDamaged restores what is intact. Without it, a restore fails if records of its point cannot be read.
	SkipDamaged bool `json:"skip_damaged,omitempty"`
	// KeepExpired sets retention.ms=-1 on the topics whose retention is about to delete restored records.
	KeepExpired bool `json:"keep_expired,omitempty"`
	DryRun      bool `json:"dry_run,omitempty"`
}

// Verify asks for a check of the bucket against the metadata.
type Verify struct {
	Topic string `json:"topic,omitempty"` // "" checks all topics and the newest restore point
	// ReadAll reads every byte, and checks it against its checksum.
	ReadAll bool `json:"read_all,omitempty"`
	// AcceptLoss first gives up the lost records within these offsets; see Verified.Lost.
	AcceptLoss []Loss `json:"accept_loss,omitempty"`
}

// Response is the state of a running or successful job. A failure is reported in the Kafka response's error code and
// message instead.
type Response struct {
	Job      string   `json:"job"`
	Progress Progress `json:"progress"`
	// Done is set once the job has succeeded. The result is then in the field below that belongs to the request.
	Done     bool      `json:"done,omitempty"`
	Points   []Point   `json:"points,omitempty"`
	Restored *Restored `json:"restored,omitempty"`
	Verified *Verified `json:"verified,omitempty"`
	Accepted *Accepted `json:"accepted,omitempty"`
}

// Progress is how far a job is in its current step.
type Progress = jobs.Progress

// Encode returns the Kafka request that carries q.
func (q Request) Encode() *kmsg.UpdateFeaturesRequest {
	r := kmsg.NewPtrUpdateFeaturesRequest()
	r.TimeoutMillis = int32(PollWait.Milliseconds())
	wire.PutJSON(&r.UnknownTags, extension.BucketJobTag, q)
	return r
}

// ParseRequest extracts the Request from a Kafka request. ok is false if there is none. A malformed or oversized
// Request is returned as the zero value.
func ParseRequest(r *kmsg.UpdateFeaturesRequest) (q Request, ok bool) {
	q, ok, _ = wire.TaggedJSON[Request](&r.UnknownTags, extension.BucketJobTag, requestBytesMax)
	return q, ok && len(r.FeatureUpdates) == 0
}

// Put stores the Response in a tagged field of a Kafka response.
func (a Response) Put(resp *kmsg.UpdateFeaturesResponse) {
	wire.PutJSON(&resp.UnknownTags, extension.BucketJobTag, a)
}

// ParseResponse returns the result in a Kafka response. ok is false if there is none, or it is malformed.
func ParseResponse(resp *kmsg.UpdateFeaturesResponse) (a Response, ok bool) {
	a, _, ok = wire.TaggedJSON[Response](&resp.UnknownTags, extension.BucketJobTag, math.MaxInt)
	return a, ok
}
