package api

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
)

// logLine renders a change as its log line does.
func logLine(e change.Event) string {
	text := e.Action
	for _, a := range e.Attrs() {
		text += " " + a.String()
	}
	return text
}

// A member that leaves by itself is not recorded as a change.
func TestMembersThatAreRemoved(t *testing.T) {
	image := topics(t)
	h := New(Services{Image: func() *meta.Image { return image }})
	r, resp := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewPtrLeaveGroupResponse()
	r.Group = "g"
	for id, reason := range map[string]string{"a": "member was removed by an admin: it hangs", "b": "the consumer is being closed"} {
		member, left := kmsg.NewLeaveGroupRequestMember(), kmsg.NewLeaveGroupResponseMember()
		member.MemberID, member.Reason, left.MemberID = id, new(reason), id
		r.Members, resp.Members = append(r.Members, member), append(resp.Members, left)
	}
	c := changeTracker{h: h, req: &server.Request{ClientID: "tool"}}
	c.membersRemoved(r, resp)
	all := h.Changes()
	const want = "Member removed group=g member=a reason=member was removed by an admin: it hangs client=tool"
	if len(all) != 1 || logLine(all[0]) != want {
		t.Errorf("%v", all)
	}
}

// A consumer that assigns itself partitions commits all the time; a tool does so a few times.
func TestRegularStandaloneCommitsAreNotChanges(t *testing.T) {
	var s standaloneCommits
	at, consumer := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC), committer{1, "g", "t"}
	f := func(who committer, after time.Duration, want bool) {
		t.Helper()
		at = at.Add(after)
		if s.isEarly(who, at) != want {
			t.Errorf("want %t", want)
		}
	}
	for range earlyCommits {
		f(consumer, time.Minute, true)
	}
	f(consumer, commitIntervalMax, false)
	f(committer{1, "g", "other"}, 0, true)
	for i := range 3 * committersMax {
		f(committer{connection: int64(i)}, 0, true)
		if i%1000 == 0 {
			f(consumer, 0, false)
		}
	}
	if kept := len(s.newer) + len(s.older); kept > 2*committersMax {
		t.Errorf("%d are kept", kept)
	}
	f(consumer, commitIntervalMax+time.Second, true)
}

// A new API has to get a recorder, or be listed here.
func TestEveryAPIThatChangesSomethingIsRecorded(t *testing.T) {
	reads := regexp.MustCompile(`^(Describe|List)|(Describe|Fetch)$`)
	routine := strings.Fields(`Produce ApiVersions FindCoordinator OffsetForLeaderEpoch SaslHandshake SaslAuthenticate
		JoinGroup SyncGroup Heartbeat ConsumerGroupHeartbeat ShareGroupHeartbeat ShareAcknowledge StreamsGroupHeartbeat
		AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn GetTelemetrySubscriptions PushTelemetry`)
	for _, e := range apiTable() {
		if changes := !reads.MatchString(e.name) && !slices.Contains(routine, e.name); changes != (recorders[e.key] != nil) {
			t.Errorf("%s changes something: %t; it has a recorder: %t", e.name, changes, !changes)
		}
	}
}

// The controller carries a command out although its client has left, so leaving must not hide the change.
func TestAChangeWhoseClientHasLeftIsRecorded(t *testing.T) {
	image := topics(t)
	h := New(Services{Image: func() *meta.Image { return image }})
	r := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "x",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}},
	}}}
	resp := &kmsg.IncrementalAlterConfigsResponse{
		Resources: []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: kerr.NotController.Code}},
	}
	ctx, leave := context.WithCancel(t.Context())
	ctx, tracker := h.trackChanges(ctx, &server.Request{}, r)
	tracker.finish(ctx, r, resp)
	if len(h.Changes()) > 0 {
		t.Errorf("a refusal is recorded: %v", h.Changes())
	}
	leave()
	tracker.finish(ctx, r, resp)
	if len(h.Changes()) != 1 || !h.Changes()[0].OutcomeUnknown {
		t.Errorf("%v", h.Changes())
	}
}
