package interop

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// aside begins the names that the suite needs for itself. Every scenario takes them for another's.
const aside = "s0-aside-0-"

// isOfAssignedGroup reports whether a step is about a consumer group, a share group or a streams group.
func (s step) isOfAssignedGroup() bool {
	name := kmsg.NameForKey(s.api)
	return strings.HasSuffix(name, "GroupHeartbeat") || strings.Contains(name, "Share")
}

// awaitAssignable returns when the coordinator of groups knows a topic, and so every setting that was
// changed before. Kafka's learns of it after Metadata does, and a group that begins in between has one
// epoch more.
func (p *peer) awaitAssignable(topic string) error {
	join := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: aside + model.TopicID(p.topics[topic]).String(), MemberID: "a", RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	return insist(p, join, func(r *kmsg.ConsumerGroupHeartbeatResponse) bool {
		return r.Assignment != nil && len(r.Assignment.Topics) > 0
	})
}

// awaitShareGroups uses a share group once. The first time, Kafka makes the topic for their state and
// connects to itself, which can take longer than a scenario waits.
func (p *peer) awaitShareGroups() error {
	const name, shareCoordinator = aside + "share", 2
	find := &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: shareCoordinator, CoordinatorKeys: []string{name + ":" + model.TopicID{1}.String() + ":0"}}
	if err := insist(p, find, func(r *kmsg.FindCoordinatorResponse) bool {
		return !slices.Contains(notYet(), errorName(r.Coordinators[0].ErrorCode))
	}); err != nil {
		return err
	}
	if err := p.makeTopic(&filler{peer: p}, step{topic: name, body: object{}}); err != nil {
		return err
	}
	alter := &kmsg.AlterShareGroupOffsetsRequest{GroupID: name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
	}}
	if err := insist(p, alter, func(r *kmsg.AlterShareGroupOffsetsResponse) bool {
		return r.ErrorCode == 0 && r.Topics[0].Partitions[0].ErrorCode == 0
	}); err != nil {
		return err
	}
	describe := &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}}
	return insist(p, describe, func(r *kmsg.DescribeShareGroupOffsetsResponse) bool { return len(r.Groups[0].Topics) > 0 })
}

// insist sends a request until it gets a good answer.
func insist[R kmsg.Response](p *peer, request kmsg.Request, good func(R) bool) error {
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		response, err := p.ask(request)
		if err == nil && good(response.(R)) {
			return nil
		}
		if time.Since(began) > startMax {
			return fmt.Errorf("%s still answers %s with %v", p.addr, kmsg.NameForKey(request.Key()), (&reader{p, aside}).fields(response, err))
		}
	}
}
