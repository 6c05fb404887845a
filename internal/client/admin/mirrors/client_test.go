package mirrors

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// scripted answers each question with its next reply: an answer, an error code, another error, or nil as Kafka does.
type scripted struct {
	replies []any
	old     bool
	// asked has the job's id of each question.
	asked []string
}

func (s *scripted) Request(_ context.Context, r kmsg.Request) (kmsg.Response, error) {
	if versions, ok := r.ResponseKind().(*kmsg.ApiVersionsResponse); ok {
		if !s.old {
			versions.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.UpdateFeatures.Int16()}}
		}
		return versions, nil
	}
	q, _ := mirrorjob.ParseRequest(r.(*kmsg.UpdateFeaturesRequest))
	s.asked = append(s.asked, q.Job)
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	switch reply := s.replies[len(s.asked)-1].(type) {
	case mirrorjob.Response:
		reply.Put(resp)
	case *kerr.Error:
		resp.ErrorCode = reply.Code
	case error:
		return nil, reply
	}
	return resp, nil
}

func TestRun(t *testing.T) {
	f := func(s scripted, want error, asked ...string) {
		t.Helper()
		if err := (Client{Cluster: &s}).Pause(t.Context(), "m"); !errors.Is(err, want) || !slices.Equal(s.asked, asked) {
			t.Errorf("%v after %q, want %v after %q", err, s.asked, want, asked)
		}
	}
	running, done := mirrorjob.Response{Job: "a"}, mirrorjob.Response{Done: true}
	f(scripted{replies: []any{kerr.NotController, running, done}}, nil, "", "", "a")
	f(scripted{replies: []any{running, io.EOF, kerr.ResourceNotFound, done}}, nil, "", "a", "a", "")
	f(scripted{replies: []any{kerr.ResourceNotFound}}, ErrNoMirror, "")
	f(scripted{replies: []any{nil}}, ErrUnsupported, "")
	f(scripted{replies: []any{errors.New("broker is too old")}, old: true}, ErrUnsupported, "")
}
