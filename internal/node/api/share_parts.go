package api

import (
	"context"
	"math"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/node/server"
)

// shareMemberIDMax is the length of a UUID, and Kafka's limit.
const shareMemberIDMax = 36

// shareRequest validates the group and the member of a ShareFetch or ShareAcknowledge.
func (c call) shareRequest(group, member *string, epoch int32) (share.Request, error) {
	switch {
	case group == nil || len(*group) > math.MaxInt16:
		return share.Request{}, wire.Errorf(kerr.InvalidRequest, "Invalid group id in the request.")
	case member == nil || *member == "" || utf8.RuneCountInString(*member) > shareMemberIDMax:
		return share.Request{}, wire.Errorf(kerr.InvalidRequest, "Invalid member id in the request.")
	}
	return share.Request{Group: *group, Member: *member, Principal: c.Conn.Principal, Epoch: epoch}, nil
}

// requestedShares are the partitions that a request names, each once, with their acknowledgements.
type requestedShares struct {
	keys         []sharestate.Key
	acks         map[sharestate.Key][]inflight.Ack
	acknowledges bool
}

func (n *requestedShares) name(topic model.TopicID, number int32) sharestate.Key {
	key := sharestate.Key{Topic: topic, Partition: model.Partition(number)}
	if n.acks == nil {
		n.acks = make(map[sharestate.Key][]inflight.Ack)
	}
	if !n.has(key) {
		n.keys, n.acks[key] = append(n.keys, key), nil
	}
	return key
}

func (n *requestedShares) has(key sharestate.Key) bool {
	_, ok := n.acks[key]
	return ok
}

func (n *requestedShares) acknowledge(key sharestate.Key, first, last int64, types []int8) {
	n.acks[key] = append(n.acks[key], inflight.Ack{First: model.Offset(first), Last: model.Offset(last), Types: types})
	n.acknowledges = true
}

// sharePart finds a partition, if the client may read it, and checks its acknowledgements.
func (c call) sharePart(key sharestate.Key, acks []inflight.Ack, renews bool) share.Part {
	part := share.Part{Key: key, Acks: acks}
	topic, err := c.topicByID(key.Topic)
	if err == nil {
		var log *partition.Partition
		log, err = c.localPartition(model.TopicPartition{Topic: topic.Name, Partition: key.Partition})
		switch {
		case err != nil:
		case log.TopicID() != key.Topic:
			err = wire.Errorf(kerr.UnknownTopicID, "topic %q was deleted and created again", topic.Name)
		default:
			part.Log = share.PartitionLog{Partition: log}
		}
	}
	part.Err = err
	typeMax := inflight.Reject
	if renews {
		typeMax = inflight.Renew
	}
	part.AckErr = inflight.Validate(acks, typeMax)
	if part.AckErr == nil && len(acks) > 0 {
		part.AckErr = err
	}
	return part
}

// shareLeaders collects the leaders to which a response redirects its client.
type shareLeaders []int32

// hint returns the CurrentLeader of a partition that is answered with the errors. As in Kafka, it is
// zero unless one of them is about the leader.
func (l *shareLeaders) hint(c call, key sharestate.Key, errs ...error) (leader, epoch int32) {
	for _, err := range errs {
		if code := codeOf(err); code != kerr.NotLeaderForPartition && code != kerr.FencedLeaderEpoch {
			continue
		}
		if topic, err := c.topicByID(key.Topic); err == nil {
			if hint, ok := c.h.leaderHint(model.TopicPartition{Topic: topic.Name, Partition: key.Partition}); ok && c.h.isOtherNode(hint) {
				*l = append(*l, int32(hint.leader))
				return int32(hint.leader), int32(hint.epoch)
			}
		}
		return int32(model.NoNode), int32(model.NoLeaderEpoch)
	}
	return 0, 0
}

// shareMessage is errorMessage without the name of a topic that the client may not read. The client knows only the
// topic's id.
func shareMessage(err error) *string {
	if isTopicDenial(err) {
		return new("Topic authorization failed.")
	}
	return errorMessage(err)
}

// reserveShareParts waits for memory if a request names very many partitions. Each takes six bytes in the request, and
// far more while the response is built.
func reserveShareParts(ctx context.Context, req *server.Request, named int) error {
	const uncountedMax, partBytes = 4096, 768
	if named <= uncountedMax {
		return nil
	}
	return req.ReserveResponse(ctx, int64(named)*partBytes)
}
