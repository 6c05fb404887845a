package fetch

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// longPoll is how long the source may hold a fetch. A task that joins a lane waits as long at most.
	longPoll = 500 * time.Millisecond
	// partitionBytesMin is the least that a partition may take of a response.
	partitionBytesMin = 2 << 20
	// fetchByName and fetchByID are the newest versions of Fetch that are used.
	fetchByName, fetchByID = 12, 13
)

// session is a lane's fetch session (KIP-227): a fetch names only the partitions whose offset has changed. It is replaced
// whenever the lane's tasks change, which is rare.
type session struct {
	id, epoch int32
	version   int16
	// tasks has what the session fetches, by the names that responses use.
	tasks map[sessionKey]*task
	// turn rotates full fetches, so that no partition starves if the source grants no session.
	turn int
}

type sessionKey struct {
	id        model.TopicID
	name      string
	partition int32
}

func (s *session) keyOf(t *task) sessionKey {
	if name := t.p.Name(); s.version < fetchByID {
		return sessionKey{name: name.Topic, partition: int32(name.Partition)}
	}
	return sessionKey{id: t.sourceID, partition: int32(t.p.Name().Partition)}
}

// renew makes the next fetch a full one, which closes the session and opens another.
func (s *session) renew() { s.epoch = 0 }

// request returns the next fetch for tasks, of which some are behind. newest is the broker's newest version.
func (s *session) request(tasks []*task, newest int16, bytes int32, behind int) *kmsg.FetchRequest {
	if s.epoch == 0 {
		s.open(tasks, newest)
	}
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.SessionID, r.SessionEpoch = s.version, s.id, s.epoch
	r.MaxWaitMillis, r.MinBytes, r.MaxBytes = int32(longPoll.Milliseconds()), 1, bytes
	for i := range tasks {
		t := tasks[(i+s.turn)%len(tasks)]
		if t.stage == probing {
			r.MaxWaitMillis = 0
		}
		if s.epoch != 0 && t.sent == t.next {
			continue
		}
		t.sent = t.next
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.CurrentLeaderEpoch = int32(t.p.Name().Partition), int64(t.next), int32(t.sourceEpoch)
		p.PartitionMaxBytes = max(responseBytesMax/int32(max(behind, 1)), partitionBytesMin)
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != t.p.Name().Topic {
			r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: t.p.Name().Topic, TopicID: t.sourceID})
		}
		last := &r.Topics[len(r.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	return r
}

func (s *session) open(tasks []*task, newest int16) {
	s.version, s.turn = newest, (s.turn+1)%len(tasks)
	for _, t := range tasks {
		if t.sourceID == (model.TopicID{}) {
			s.version = min(newest, fetchByName)
		}
	}
	s.tasks = make(map[sessionKey]*task, len(tasks))
	for _, t := range tasks {
		s.tasks[s.keyOf(t)] = t
	}
}

// answered takes the session's id from a response. It is 0 if the source has granted none.
func (s *session) answered(id int32) {
	if s.epoch == 0 {
		s.id = id
	}
	if s.id != 0 {
		s.epoch = s.epoch%math.MaxInt32 + 1
	}
}
