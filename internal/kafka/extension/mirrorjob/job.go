// Package mirrorjob defines chronik's protocol extension for managing mirrors. Each request starts a job on the active
// controller, which the client polls. Requests and responses are JSON, in a tagged field of an UpdateFeatures request
// without updates, which changes nothing in Kafka.
//
// A node that is not the active controller responds with NOT_CONTROLLER, and a controller that does not know the polled
// job with RESOURCE_NOT_FOUND. The client then sends its request again, so every job must be safe to repeat.
package mirrorjob

import (
	"cmp"
	"encoding/json"
	"math"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/jobs"
)

const (
	// RequestBytesMax has room for a truststore, and for the offsets of 100,000 partitions.
	RequestBytesMax = 8 << 20
	// describeBytesMax bounds the request that OnlyDescribes decodes, since the client is not authorized yet.
	describeBytesMax = 4 << 10
)

// PollWait is how long a node delays the response for a job that has not ended.
const PollWait = 500 * time.Millisecond

// Request starts a job or polls one.
type Request struct {
	// Job is the random id of a job to poll. If it is set, the other fields are ignored.
	Job string `json:"job,omitempty"`
	// Mirror is the mirror's name. Check has none, and Status may have none.
	Mirror string `json:"mirror,omitempty"`
	// Login is for Check, Create and Update. No other field may hold a secret, since all others go to the audit log.
	Login Login `json:"login,omitempty"`

	// Exactly one of these is set.
	Promote  *Promote  `json:"promote,omitempty"`
	Failover *Failover `json:"failover,omitempty"`
	Drill    *Drill    `json:"drill,omitempty"`
	Unfence  *Unfence  `json:"unfence,omitempty"`

	ResumeGroups *ResumeGroups `json:"resume_groups,omitempty"`

	Check  *Check  `json:"check,omitempty"`
	Create *Create `json:"create,omitempty"`
	Update *Update `json:"update,omitempty"`
	Resume *Resume `json:"resume,omitempty"`
	Delete *Delete `json:"delete,omitempty"`
	Status *Status `json:"status,omitempty"`
	Verify *Verify `json:"verify,omitempty"`

	Reverse  *Reverse  `json:"reverse,omitempty"`
	CopyBack *CopyBack `json:"copy_back,omitempty"`
}

// Response is the state of a job. A failed job is reported by the error code and message of the Kafka response instead.
type Response struct {
	Job      string   `json:"job"`
	Progress Progress `json:"progress"`
	// Done is set once the job has succeeded. The field for its kind, if there is one, then has the result.
	Done   bool          `json:"done,omitempty"`
	Check  *CheckResult  `json:"check,omitempty"`
	Create *CreateResult `json:"create,omitempty"`
	Status *StatusResult `json:"status,omitempty"`
	Verify *VerifyResult `json:"verify,omitempty"`
	Resume *ResumeResult `json:"resume,omitempty"`

	Promote  *PromoteResult  `json:"promote,omitempty"`
	Failover *FailoverResult `json:"failover,omitempty"`
	Drill    *DrillResult    `json:"drill,omitempty"`
	Unfence  *UnfenceResult  `json:"unfence,omitempty"`
	Reverse  *ReverseResult  `json:"reverse,omitempty"`
	CopyBack *CopyBackResult `json:"copy_back,omitempty"`
}

// Progress is how far a job is in its current step.
type Progress = jobs.Progress

// Login has the TLS and SASL client settings for the source, including credentials, as source.Resolve returns them. An
// empty Login means plaintext without authentication.
type Login map[string]string

// String hides the settings, so that formatting a request reveals no credentials.
func (Login) String() string { return "(login)" }

// Encode returns the Kafka request that carries q.
func (q Request) Encode() *kmsg.UpdateFeaturesRequest {
	r := kmsg.NewPtrUpdateFeaturesRequest()
	r.TimeoutMillis = int32(PollWait.Milliseconds())
	wire.PutJSON(&r.UnknownTags, extension.MirrorJobTag, q.toWire())
	return r
}

// ParseRequest returns the Request that a Kafka request carries. ok is false if there is none. A malformed request is
// returned as the zero value.
func ParseRequest(r *kmsg.UpdateFeaturesRequest) (q Request, ok bool) {
	w, ok, _ := wire.TaggedJSON[wireRequest](&r.UnknownTags, extension.MirrorJobTag, RequestBytesMax)
	return w.request(), ok && len(r.FeatureUpdates) == 0
}

// OnlyDescribes reports whether a request asks for the status or polls a job, and nothing else.
func OnlyDescribes(r *kmsg.UpdateFeaturesRequest) bool {
	w, _, _ := wire.TaggedJSON[wireRequest](&r.UnknownTags, extension.MirrorJobTag, describeBytesMax)
	q := w.request()
	verb, _ := q.Verb()
	readOnly := q.Job != "" || verb == "status"
	return len(r.FeatureUpdates) == 0 && readOnly
}

// Put stores r in a tagged field of a Kafka response.
func (r Response) Put(resp *kmsg.UpdateFeaturesResponse) {
	wire.PutJSON(&resp.UnknownTags, extension.MirrorJobTag, r)
}

// ParseResponse returns the result in a Kafka response. ok is false if there is none, or it is malformed.
func ParseResponse(resp *kmsg.UpdateFeaturesResponse) (r Response, ok bool) {
	r, _, ok = wire.TaggedJSON[Response](&resp.UnknownTags, extension.MirrorJobTag, math.MaxInt)
	return r, ok
}

// TokenURL returns the OAuth token endpoint that a login names, or "".
func (l Login) TokenURL() string { return strings.TrimSpace(l["sasl.oauthbearer.token.endpoint.url"]) }

// TokenURLToShow is TokenURL without the parts that may hold a secret.
func (l Login) TokenURLToShow() string {
	u, err := url.Parse(l.TokenURL())
	if err != nil {
		return "(not a URL)"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// Outdated reports whether the request is part of a reversal by a command line before release 0.7, which would have another meaning
// here. Release 0.4 names no step, 0.5 sets Status.Committed, and 0.5 and 0.6 leave Replaced out of StepFollow.
func (q Request) Outdated() bool {
	if r := q.Reverse; r != nil {
		return r.Step == "" && len(r.Close)+len(r.Reopen) == 0 || r.Step == StepFollow && r.Replaced == nil
	}
	return q.Status != nil && q.Status.Committed
}

// Verb returns the JSON name of the requested job, such as "promote", and its arguments by JSON name. The arguments
// hold no secret. The verb is "" unless the request names exactly one job.
func (q Request) Verb() (verb string, arguments map[string]json.RawMessage) {
	q.Job, q.Mirror, q.Login = "", "", nil
	var jobs map[string]map[string]json.RawMessage
	text, err := json.Marshal(q)
	if err != nil || json.Unmarshal(text, &jobs) != nil || len(jobs) != 1 {
		return "", nil
	}
	for verb, arguments = range jobs {
		break
	}
	return verb, arguments
}

// wireRequest is the encoding of a Request. Some requests have names of their own there, as in release 0.7.
type wireRequest struct {
	Request
	// FailoverTopics has a failover of some topics.
	FailoverTopics *Failover `json:"failover_topics,omitempty"`
	// WithRights has a request that chooses model.MirrorRights.
	WithRights *Request `json:"with_rights,omitempty"`
	// ResumeWith has a Resume with more than SkipGaps.
	ResumeWith *Resume `json:"resume_with,omitempty"`
	// PlanPromotion has the dry run of a promotion.
	PlanPromotion *Promote `json:"plan_promotion,omitempty"`
}

func (q Request) toWire() wireRequest {
	if q.choosesRights() {
		return wireRequest{WithRights: &q}
	}
	w := wireRequest{Request: q}
	if r := q.Resume; r != nil && !reflect.DeepEqual(*r, Resume{SkipGaps: r.SkipGaps}) {
		w.ResumeWith, w.Resume = r, nil
	}
	if q.Failover != nil && len(q.Failover.Topics) > 0 {
		w.FailoverTopics, w.Failover = q.Failover, nil
	}
	if q.Promote != nil && q.Promote.DryRun {
		w.PlanPromotion, w.Promote = q.Promote, nil
	}
	return w
}

// request returns the zero Request if w is malformed.
func (w wireRequest) request() Request {
	switch {
	case w.WithRights != nil:
		return *w.WithRights
	case w.FailoverTopics != nil && (w.Failover != nil || len(w.FailoverTopics.Topics) == 0), w.PlanPromotion != nil && w.Promote != nil:
		return Request{}
	case w.PlanPromotion != nil:
		w.PlanPromotion.DryRun = true
	}
	w.Resume = cmp.Or(w.ResumeWith, w.Resume)
	w.Failover = cmp.Or(w.FailoverTopics, w.Failover)
	w.Promote = cmp.Or(w.PlanPromotion, w.Promote)
	return w.Request
}

func (q Request) choosesRights() bool {
	return (q.Check != nil && q.Check.Spec.Rights.Chosen()) || (q.Create != nil && q.Create.Spec.Rights.Chosen()) ||
		(q.Update != nil && q.Update.Rights != nil)
}
