package mirrorjob

import "reflect"

// wireRequest is the encoding of a Request. A failover of some topics has a name of its own there, because a controller
// that does not know Failover.Topics would fail over all. It refuses a request that names no job that it knows.
type wireRequest struct {
	Request
	FailoverTopics *Failover `json:"failover_topics,omitempty"`
	// WithRights has a request that chooses model.MirrorRights, which such a controller would ignore as well.
	WithRights *Request `json:"with_rights,omitempty"`
	// ResumeWith has a Resume with more than SkipGaps, which such a controller would take for a plain one.
	ResumeWith *Resume `json:"resume_with,omitempty"`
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
	return w
}

// request returns the zero Request if w is malformed.
func (w wireRequest) request() Request {
	if w.WithRights != nil {
		return *w.WithRights
	}
	if w.ResumeWith != nil {
		w.Resume = w.ResumeWith
	}
	if w.FailoverTopics == nil {
		return w.Request
	}
	if w.Failover != nil || len(w.FailoverTopics.Topics) == 0 {
		return Request{}
	}
	w.Failover = w.FailoverTopics
	return w.Request
}

func (q Request) choosesRights() bool {
	return (q.Check != nil && q.Check.Spec.Rights.Chosen()) || (q.Create != nil && q.Create.Spec.Rights.Chosen()) ||
		(q.Update != nil && q.Update.Rights != nil)
}
