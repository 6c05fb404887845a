package groups

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Selection lists partitions by topic. A nil list means all partitions of the topic.
type Selection map[string][]model.Partition

// Topics lists the chosen topics in order.
func (s Selection) Topics() []string { return slices.Sorted(maps.Keys(s)) }

func (s Selection) has(topic string, p model.Partition) bool {
	partitions, ok := s[topic]
	return ok && (partitions == nil || slices.Contains(partitions, p))
}

// blankMoves returns a move without offsets for each selected partition. It fails if one does not exist.
func (s Selection) blankMoves(known kadm.TopicDetails) (moves []Move, err error) {
	for _, topic := range s.Topics() {
		t := known[topic]
		if t.Err != nil {
			return nil, fmt.Errorf("topic %q: %w", topic, t.Err)
		}
		for _, p := range s[topic] {
			if int(p) >= len(t.Partitions) {
				return nil, refusef("topic %q has no partition %d", topic, p)
			}
		}
		for p := range model.Partition(len(t.Partitions)) {
			if s.has(topic, p) {
				moves = append(moves, Move{Topic: topic, Partition: p, topicID: model.TopicID(t.ID), leaderEpoch: model.NoLeaderEpoch})
			}
		}
	}
	return moves, nil
}

// ParseSelection reads words such as orders and orders:0,3.
func ParseSelection(words []string) (Selection, error) {
	chosen := make(Selection)
	for _, word := range words {
		topic, numbers, some := strings.Cut(word, ":")
		if _, twice := chosen[topic]; twice || topic == "" {
			return nil, fmt.Errorf("%q: name each topic once, as in orders or orders:0,3", word)
		}
		chosen[topic] = nil
		if !some {
			continue
		}
		for number := range strings.SplitSeq(numbers, ",") {
			p, err := strconv.ParseUint(number, 10, 31)
			if err != nil {
				return nil, fmt.Errorf("%q: %q is no partition; write orders or orders:0,3", word, number)
			}
			chosen[topic] = append(chosen[topic], model.Partition(p))
		}
	}
	return chosen, nil
}
