package api

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sessionRequest fetches some partitions as request epoch of a session.
func sessionRequest(id, epoch int32, partitions int32) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.SessionID, r.SessionEpoch = 12, id, epoch
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = "t"
	for i := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = i
		topic.Partitions = append(topic.Partitions, p)
	}
	r.Topics = append(r.Topics, topic)
	return r
}

// A session that has not been used for two minutes gives its slot to a new one,
// and the one idle for longest goes first.
func TestIdleFetchSessionsMakeRoom(t *testing.T) {
	s := newFetchSessions(2, sessionPartitionsMax(0))
	began := time.Unix(1_700_000_000, 0)
	begin := func(id, epoch int32, after time.Duration) (int32, error) {
		plan, err := s.begin(sessionRequest(id, epoch, 1), model.AnonymousPrincipal(), began.Add(after))
		if err != nil {
			return 0, err
		}
		return plan.sessionID, nil
	}
	open := func(after time.Duration) int32 {
		t.Helper()
		id, err := begin(0, 0, after)
		require.NoError(t, err)
		return id
	}
	first, second := open(0), open(time.Second)
	if first == 0 || second == 0 || first == second {
		t.Fatalf("two slots, and sessions %d and %d", first, second)
	}
	if id := open(sessionEvictAfter - time.Millisecond); id != 0 {
		t.Errorf("session %d was opened while both slots were in use", id)
	}
	if _, err := begin(first, 1, sessionEvictAfter); err != nil { // the first is in use again
		t.Fatal(err)
	}
	if id := open(sessionEvictAfter); id != 0 {
		t.Errorf("session %d was opened; the second was idle for less than it may be", id)
	}
	third := open(sessionEvictAfter + time.Second + time.Millisecond)
	if third == 0 {
		t.Fatal("the second session keeps its slot, idle")
	}
	if _, err := begin(second, 1, sessionEvictAfter+2*time.Second); err == nil || codeOf(err) != kerr.FetchSessionIDNotFound {
		t.Errorf("the evicted session: %v", err)
	}
	if _, err := begin(first, 2, sessionEvictAfter+2*time.Second); err != nil {
		t.Errorf("the session in use: %v", err)
	}
}

func TestAbandonedFetchSessionsEndAlthoughThereIsRoom(t *testing.T) {
	s, began := newFetchSessions(10, sessionPartitionsMax(0)), time.Unix(1_700_000_000, 0)
	fetch := func(id, epoch int32, after time.Duration) int32 {
		t.Helper()
		plan, err := s.begin(sessionRequest(id, epoch, 1), model.AnonymousPrincipal(), began.Add(after))
		require.NoError(t, err)
		s.end(plan)
		return plan.sessionID
	}
	_, paused := fetch(0, 0, 0), fetch(0, 0, time.Second)
	fetch(0, 0, sessionIdleMax+time.Second)
	fetch(paused, 1, sessionIdleMax+time.Second)
	if n := s.len(); n != 2 {
		t.Errorf("there are %d sessions, want the paused one and the new one", n)
	}
}

// Where all sessions are in use, a new one takes the slot of the smallest that is
// smaller than it, once that has been used for more than two minutes.
func TestSmallFetchSessionsMakeRoomForLargerOnes(t *testing.T) {
	s := newFetchSessions(2, sessionPartitionsMax(0))
	began := time.Unix(1_700_000_000, 0)
	request := func(id, epoch, partitions int32, after time.Duration) int32 {
		t.Helper()
		plan, err := s.begin(sessionRequest(id, epoch, partitions), model.AnonymousPrincipal(), began.Add(after))
		require.NoError(t, err)
		return plan.sessionID
	}
	small, large := request(0, 0, 2, 0), request(0, 0, 5, 0)
	request(small, 1, 2, sessionEvictAfter)
	request(large, 1, 5, sessionEvictAfter)
	if id := request(0, 0, 3, sessionEvictAfter); id != 0 {
		t.Errorf("session %d was opened while the others were young", id)
	}
	request(small, 2, 2, sessionEvictAfter+time.Second)
	request(large, 2, 5, sessionEvictAfter+time.Second)
	if id := request(0, 0, 2, sessionEvictAfter+time.Second); id != 0 {
		t.Errorf("session %d was opened in place of one no smaller", id)
	}
	if id := request(0, 0, 3, sessionEvictAfter+time.Second); id == 0 {
		t.Error("no session for three partitions in place of one of two")
	}
	later := began.Add(sessionEvictAfter + time.Second)
	if _, err := s.begin(sessionRequest(small, 3, 2), model.AnonymousPrincipal(), later); codeOf(err) != kerr.FetchSessionIDNotFound {
		t.Errorf("the smaller session: %v", err)
	}
	request(large, 3, 5, sessionEvictAfter+time.Second)
}

func TestOneUserCannotTakeAllFetchSessions(t *testing.T) {
	s, now := newFetchSessions(4, sessionPartitionsMax(0)), time.Unix(1_700_000_000, 0)
	open := func(user string) (opened int) {
		for range 10 {
			plan, err := s.begin(sessionRequest(0, 0, 3), loggedIn(user).Principal, now)
			require.NoError(t, err)
			s.end(plan)
			if plan.sessionID != noSession {
				opened++
			}
		}
		return opened
	}
	if first, second := open("ann"), open("bob"); first != 4 || second != 2 {
		t.Errorf("%d sessions, and %d for the next user", first, second)
	}
	s = newFetchSessions(4, sessionPartitionsMax(17_000)) // an eighth of that holds 7 partitions
	if got := open("ann"); got != 2 {
		t.Errorf("%d sessions of 3 partitions, where 7 fit", got)
	}
	for id := range s.mu.byID {
		plan, err := s.begin(sessionRequest(id, 1, 20), loggedIn("ann").Principal, now)
		require.NoError(t, err)
		s.end(plan)
	}
	if _, total := s.mu.partitions.Held(model.Principal{}); s.len() != 0 || total != 0 {
		t.Errorf("%d sessions with %d partitions have outgrown the limit", s.len(), total)
	}
}
