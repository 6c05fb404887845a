package api

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/server"
)

func told(r slog.Record) string {
	text := r.Message
	for a := range r.Attrs {
		text += fmt.Sprintf(" %s=%s", a.Key, a.Value)
	}
	return text
}

// The newest changes are kept, and cut: names and settings may be long.
func TestChangesHaveABound(t *testing.T) {
	image := topics(t)
	h := New(Services{Image: func() *meta.Image { return image }})
	req := &server.Request{ClientID: strings.Repeat("c", 32<<10)}
	for i := range changesMax + 3 {
		h.changes.add(slog.LevelInfo, req, fmt.Sprint(i))
	}
	all := h.Changes()
	if len(all) != changesMax || all[0].Message != fmt.Sprint(changesMax+2) || all[changesMax-1].Message != "3" {
		t.Errorf("%d changes, from %s to %s", len(all), all[0].Message, all[len(all)-1].Message)
	}
	if n := len(told(all[0])); n > 2*factBytesMax {
		t.Errorf("a change of %d bytes", n)
	}
}

// A member that leaves by itself is nobody's change.
func TestMembersThatAreRemoved(t *testing.T) {
	image := topics(t)
	h := New(Services{Image: func() *meta.Image { return image }})
	r, answer := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewPtrLeaveGroupResponse()
	r.Group = "g"
	for id, reason := range map[string]string{"a": "member was removed by an admin: it hangs", "b": "the consumer is being closed"} {
		member, left := kmsg.NewLeaveGroupRequestMember(), kmsg.NewLeaveGroupResponseMember()
		member.MemberID, member.Reason, left.MemberID = id, kmsg.StringPtr(reason), id
		r.Members, answer.Members = append(r.Members, member), append(answer.Members, left)
	}
	c := change{h: h, req: &server.Request{ClientID: "tool"}}
	c.membersRemoved(r, answer)
	all := h.Changes()
	const want = "Member removed group=g member=a reason=member was removed by an admin: it hangs client=tool"
	if len(all) != 1 || told(all[0]) != want {
		t.Errorf("%v", all)
	}
}

// A consumer that assigns itself partitions commits all the time; a tool does so once.
func TestOutsidersAreNoticedOnce(t *testing.T) {
	o := outsiders{last: make(map[string]time.Time)}
	at := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	for i, c := range []struct {
		who   string
		after time.Duration
		want  bool
	}{{"tool", 0, true}, {"consumer", 0, true}, {"consumer", 5 * time.Second, false}, {"consumer", 64 * time.Second, false}, {"tool", 90 * time.Second, true}} {
		if got := o.first(c.who, at.Add(c.after)); got != c.want {
			t.Errorf("%d: %t", i, got)
		}
	}
	for i := range 2 * outsidersMax {
		o.first(fmt.Sprint(i), at.Add(2*time.Minute))
	}
	if len(o.last) > outsidersMax {
		t.Errorf("%d are kept", len(o.last))
	}
}
