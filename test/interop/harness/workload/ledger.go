package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Partitions is the number of partitions of a topic that a workload writes to.
const Partitions = 3

// Outcome is how a transaction has ended, as far as its client knows.
type Outcome uint8

// The outcomes of a transaction.
const (
	Aborted Outcome = iota
	Committed
	// Unknown means that the commit got no response. A reader must see all of the transaction, or none of it.
	Unknown
)

// Write is what a transaction has written to one partition: a range of numbers that occur nowhere else.
type Write struct {
	Topic       string
	Partition   int
	First, Last int
}

// Transaction is one transaction of a producer.
type Transaction struct {
	Outcome Outcome
	Writes  []Write
}

// Ledger records the producers' transactions in order. Each partition has one producer at a time.
type Ledger struct{ Transactions []Transaction }

// Contents holds the numbers that were read, by topic and partition.
type Contents map[string][][]int

// Add parses a client's answer to "read". Spaces separate partitions and commas separate numbers. The 0 that marks a
// partition's end is dropped: "1,4,0 2,0" adds [1 4] and [2].
func (all Contents) Add(topic, text string) error {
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

// Check returns an error unless read holds exactly the committed numbers, once and in order. read must have all topics of
// a transaction, or none.
func (l *Ledger) Check(read Contents) error {
	want := Contents{}
	for topic, partitions := range read {
		want[topic] = make([][]int, len(partitions))
	}
	for i, t := range l.Transactions {
		first := t.Writes[0]
		foundInLog := t.Outcome == Unknown && slices.Contains(read[first.Topic][first.Partition], first.First)
		visible := t.Outcome == Committed || foundInLog
		if !visible || read[first.Topic] == nil {
			continue
		}
		for _, s := range t.Writes {
			if len(want[s.Topic]) <= s.Partition {
				return fmt.Errorf("transaction %d: nothing was read of %s-%d", i, s.Topic, s.Partition)
			}
			for n := s.First; n <= s.Last; n++ {
				want[s.Topic][s.Partition] = append(want[s.Topic][s.Partition], n)
			}
		}
	}
	for topic, partitions := range want {
		for p, numbers := range partitions {
			if err := l.Compare(read[topic][p], numbers); err != nil {
				return fmt.Errorf("%s-%d: %w", topic, p, err)
			}
		}
	}
	return nil
}

// Compare returns an error for the first record that differs, and names its transaction.
func (l *Ledger) Compare(got, want []int) error {
	for i := range max(len(got), len(want)) {
		switch {
		case i >= len(got):
			return fmt.Errorf("%d of %d records; %s is lost", len(got), len(want), l.describe(want[i]))
		case i >= len(want):
			return fmt.Errorf("%d records, want %d; %s is too much", len(got), len(want), l.describe(got[i]))
		case got[i] != want[i]:
			return fmt.Errorf("record %d: got %s, want %s", i, l.describe(got[i]), l.describe(want[i]))
		}
	}
	return nil
}

func (l *Ledger) describe(number int) string {
	for i, t := range l.Transactions {
		for _, s := range t.Writes {
			if s.First <= number && number <= s.Last {
				return fmt.Sprintf("%d (transaction %d, %s)", number, i,
					[...]string{"aborted", "committed", "without an answer"}[t.Outcome])
			}
		}
	}
	return fmt.Sprint(number, " (nobody's)")
}
