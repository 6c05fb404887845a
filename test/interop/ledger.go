package interop

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// partitionsOfEach is the number of partitions of each topic that a participant writes to.
const partitionsOfEach = 3

// outcome is how a transaction has ended, as far as its client knows.
type outcome uint8

const (
	aborted outcome = iota
	committed
	// unknown is that of a commit without an answer: all of it is there, or nothing.
	unknown
)

// write is what a transaction has written to one partition: a range of numbers that occur nowhere else.
type write struct {
	topic       string
	partition   int
	first, last int
}

// transaction is one transaction of a producer.
type transaction struct {
	outcome outcome
	writes  []write
}

// ledger records the producers' transactions in order. Each partition has one producer at a time.
type ledger struct{ transactions []transaction }

// contents holds the numbers that were read, by topic and partition.
type contents map[string][][]int

// add takes what a client has read of a topic, up to the 0 at the end of each partition.
func (all contents) add(topic, text string) error {
	for partition := range strings.SplitSeq(text, " ") {
		var numbers []int
		for word := range strings.SplitSeq(strings.Trim(partition, ","), ",") {
			n, err := strconv.Atoi(word)
			if err != nil {
				return fmt.Errorf("%s: %w", topic, err)
			}
			numbers = append(numbers, n)
		}
		if last := len(numbers) - 1; numbers[last] == 0 {
			numbers = numbers[:last]
		}
		all[topic] = append(all[topic], numbers)
	}
	return nil
}

// check checks that what was read is what was committed, once and in order, and nothing else.
// The topics of a transaction are read together, or none of them.
func (l *ledger) check(read contents) error {
	want := contents{}
	for topic, partitions := range read {
		want[topic] = make([][]int, len(partitions))
	}
	for i, t := range l.transactions {
		first := t.writes[0]
		there := t.outcome == committed || t.outcome == unknown && slices.Contains(read[first.topic][first.partition], first.first)
		if !there || read[first.topic] == nil {
			continue
		}
		for _, s := range t.writes {
			if len(want[s.topic]) <= s.partition {
				return fmt.Errorf("transaction %d: nothing was read of %s-%d", i, s.topic, s.partition)
			}
			for n := s.first; n <= s.last; n++ {
				want[s.topic][s.partition] = append(want[s.topic][s.partition], n)
			}
		}
	}
	for topic, partitions := range want {
		for p, numbers := range partitions {
			if err := l.compare(read[topic][p], numbers); err != nil {
				return fmt.Errorf("%s-%d: %w", topic, p, err)
			}
		}
	}
	return nil
}

// compare returns an error for the first record that differs, and names its transaction.
func (l *ledger) compare(got, want []int) error {
	for i := range max(len(got), len(want)) {
		switch {
		case i >= len(got):
			return fmt.Errorf("%d of %d records; %s is lost", len(got), len(want), l.about(want[i]))
		case i >= len(want):
			return fmt.Errorf("%d records, want %d; %s is too much", len(got), len(want), l.about(got[i]))
		case got[i] != want[i]:
			return fmt.Errorf("record %d: got %s, want %s", i, l.about(got[i]), l.about(want[i]))
		}
	}
	return nil
}

func (l *ledger) about(number int) string {
	for i, t := range l.transactions {
		for _, s := range t.writes {
			if s.first <= number && number <= s.last {
				return fmt.Sprintf("%d (transaction %d, %s)", number, i,
					[...]string{"aborted", "committed", "without an answer"}[t.outcome])
			}
		}
	}
	return fmt.Sprint(number, " (nobody's)")
}
