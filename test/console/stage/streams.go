package stage

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
)

// streamsMember is a member of a Streams group with one store. It accepts its tasks, but runs none.
type streamsMember struct {
	client  *kgo.Client
	next    kmsg.StreamsGroupHeartbeatRequest // owned by the heartbeat goroutine until that has ended
	outcome atomic.Pointer[error]             // of the last heartbeat
	stop    context.CancelFunc
	beating sync.WaitGroup
}

func (c *testCluster) newStreamsMember(j joinRequest) (member, error) {
	client, err := c.client(j.clientID())
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(c.clientCtx)
	m := &streamsMember{client: client, next: j.firstHeartbeat(), stop: stop}
	m.outcome.Store(new(errNotJoined))
	m.beating.Go(func() {
		for ctx.Err() == nil {
			m.outcome.Store(new(m.heartbeat(c.clientCtx))) // not ctx: a cancelled request would break the connection
			_ = retry.Sleep(ctx, heartbeatEvery)
		}
	})
	return m, nil
}

func (j joinRequest) firstHeartbeat() kmsg.StreamsGroupHeartbeatRequest {
	application := j.Group
	if !regexp.MustCompile(`^[a-z0-9-]{1,200}$`).MatchString(application) { // it is part of a topic's name
		application = fmt.Sprint("application-", crc32.ChecksumIEEE([]byte(j.Group)))
	}
	none := []kmsg.TaskIDs{}
	request := kmsg.StreamsGroupHeartbeatRequest{
		Group: j.Group, MemberID: rand.Text(), ProcessID: new(rand.Text()), RebalanceTimeoutMillis: int32(waitTimeout.Milliseconds()),
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: j.Topics, StateChangelogTopics: []kmsg.TopicInfo{{Topic: application + "-totals-changelog"}},
		}}},
	}
	return request
}

func (m *streamsMember) heartbeat(ctx context.Context) error {
	request := m.next
	coordinator := kadm.NewClient(m.client).FindGroupCoordinators(ctx, request.Group)[request.Group]
	if coordinator.Err != nil {
		return coordinator.Err
	}
	response, err := request.RequestWith(ctx, m.client.Broker(int(coordinator.NodeID)))
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return err
	}
	m.next.MemberEpoch, m.next.Topology = response.MemberEpoch, nil
	if response.ActiveTasks != nil {
		m.next.ActiveTasks, m.next.StandbyTasks, m.next.WarmupTasks = response.ActiveTasks, response.StandbyTasks, response.WarmupTasks
	}
	return nil
}

func (m *streamsMember) joined(context.Context) error { return *m.outcome.Load() }

func (m *streamsMember) read(context.Context, int) error {
	return errors.New("a Streams member reads nothing: commit offsets before it joins")
}

func (m *streamsMember) leave(ctx context.Context) error {
	defer m.client.Close()
	m.stop()
	m.beating.Wait()
	m.next.MemberEpoch = -1
	return m.heartbeat(ctx)
}
