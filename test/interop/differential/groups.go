package differential

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// suitePrefix is the prefix of the suite's own topics and groups. Scenarios ignore them as another scenario's.
const suitePrefix = "s0-aside-0-"

// isOfAssignedGroup reports whether a step is about a consumer group, a share group or a streams group.
func (s step) isOfAssignedGroup() bool {
	name := kmsg.NameForKey(s.api)
	return strings.HasSuffix(name, "GroupHeartbeat") || strings.Contains(name, "Share")
}

// awaitAssignable waits until the group coordinator knows a topic, and so every earlier change of a setting. Kafka's
// coordinator learns of it later than Metadata shows it, and a group that starts in between gets an extra epoch.
func (p *brokerConn) awaitAssignable(topic string) error {
	join := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: suitePrefix + model.TopicID(p.topics[topic]).String(), MemberID: "a", RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	return retryRequest(p, join, func(r *kmsg.ConsumerGroupHeartbeatResponse) bool {
		return r.Assignment != nil && len(r.Assignment.Topics) > 0
	})
}

// awaitShareGroups uses a share group once. The first time, Kafka makes the topic for their state and
// connects to itself, which can take longer than a scenario waits.
func (p *brokerConn) awaitShareGroups() error {
	const name, shareCoordinator = suitePrefix + "share", 2
	find := &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: shareCoordinator,
		CoordinatorKeys: []string{name + ":" + model.TopicID{1}.String() + ":0"}}
	if err := retryRequest(p, find, func(r *kmsg.FindCoordinatorResponse) bool {
		return !slices.Contains(retriableErrors(), rawkafka.ErrorName(r.Coordinators[0].ErrorCode))
	}); err != nil {
		return err
	}
	if err := p.createTopic(&requestBuilder{brokerConn: p}, step{topic: name, body: object{}}); err != nil {
		return err
	}
	alter := &kmsg.AlterShareGroupOffsetsRequest{GroupID: name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
	}}
	if err := retryRequest(p, alter, func(r *kmsg.AlterShareGroupOffsetsResponse) bool {
		return r.ErrorCode == 0 && r.Topics[0].Partitions[0].ErrorCode == 0
	}); err != nil {
		return err
	}
	describe := &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}}
	return retryRequest(p, describe, func(r *kmsg.DescribeShareGroupOffsetsResponse) bool { return len(r.Groups[0].Topics) > 0 })
}

// retryRequest resends a request until good accepts the response.
func retryRequest[R kmsg.Response](p *brokerConn, request kmsg.Request, good func(R) bool) error {
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		response, err := p.ask(request)
		if err == nil && good(response.(R)) {
			return nil
		}
		if time.Since(began) > harness.StartTimeout {
			return fmt.Errorf("%s still answers %s with %v", p.addr, kmsg.NameForKey(request.Key()),
				(&flattener{p, suitePrefix}).fields(response, err))
		}
	}
}
