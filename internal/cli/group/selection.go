package group

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/model"
)

// selection has partitions by topic. A nil list stands for all of the topic's.
type selection map[string][]model.Partition

// parseSelection reads words such as orders and orders:0,3.
func parseSelection(words []string) (selection, error) {
	chosen := make(selection)
	for _, word := range words {
		topic, numbers, some := strings.Cut(word, ":")
		if _, twice := chosen[topic]; twice || topic == "" {
			return nil, cli.Usagef("--topic %q: name each topic once, as in orders or orders:0,3", word)
		}
		if chosen[topic] = nil; !some {
			continue
		}
		for number := range strings.SplitSeq(numbers, ",") {
			p, err := strconv.ParseUint(number, 10, 31)
			if err != nil {
				return nil, cli.Usagef("--topic %q: %q is no partition; write orders or orders:0,3", word, number)
			}
			chosen[topic] = append(chosen[topic], model.Partition(p))
		}
	}
	return chosen, nil
}

func (s selection) topics() []string { return slices.Sorted(maps.Keys(s)) }

func (s selection) has(topic string, p model.Partition) bool {
	partitions, ok := s[topic]
	return ok && (partitions == nil || slices.Contains(partitions, p))
}

// blankMoves has a move for each chosen partition, or says which does not exist.
func (s selection) blankMoves(known kadm.TopicDetails) (moves []move, err error) {
	for _, topic := range s.topics() {
		t := known[topic]
		if t.Err != nil {
			return nil, fmt.Errorf("topic %q: %w", topic, t.Err)
		}
		for _, p := range s[topic] {
			if int(p) >= len(t.Partitions) {
				return nil, fmt.Errorf("topic %q has no partition %d", topic, p)
			}
		}
		for p := range model.Partition(len(t.Partitions)) {
			if s.has(topic, p) {
				moves = append(moves, move{Topic: topic, Partition: p, topicID: model.TopicID(t.ID), leaderEpoch: model.NoLeaderEpoch})
			}
		}
	}
	return moves, nil
}
