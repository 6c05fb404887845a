// Command golang is an idempotent producer and a member of a group, of franz-go, which do what the lines of the input say;
// test/interop/mirroring/clients.go has the list.
//
//	golang HOST:PORT,... TOPIC-AND-GROUP
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type mover struct {
	producer, consumer *kgo.Client
	sent               *kgo.FirstErrPromise
}

func main() {
	seeds, topic := kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), os.Args[2]
	logger := kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil))
	// By default, franz-go takes a new connection that is closed at once for a mistake in its settings, and gives up.
	producer, err := kgo.NewClient(seeds, logger, kgo.AlwaysRetryEOF(), kgo.DefaultProduceTopic(topic))
	consumer, other := kgo.NewClient(seeds, logger, kgo.AlwaysRetryEOF(), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond))
	if err := errors.Join(err, other); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m := mover{producer: producer, consumer: consumer, sent: kgo.AbortingFirstErrPromise(producer)}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if answer, err := m.act(context.Background(), strings.Fields(lines.Text())); err != nil {
			fmt.Println("failed", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", answer)
		}
	}
}

func (m mover) act(ctx context.Context, words []string) (string, error) {
	switch words[0] {
	case "send":
		first, err := strconv.Atoi(words[1])
		last, other := strconv.Atoi(words[2])
		for n := first; n <= last; n++ {
			m.producer.Produce(ctx, kgo.StringRecord(strconv.Itoa(n)), m.sent.Promise())
		}
		return "", errors.Join(err, other)
	case "flush":
		return "", m.sent.Err()
	case "read":
		return m.read(ctx, words[1]), nil
	case "leave":
		return "", m.consumer.LeaveGroupContext(ctx)
	}
	return "", fmt.Errorf("no command %q", words[0])
}

func (m mover) read(ctx context.Context, last string) string {
	var values []string
	var newest *kgo.Record
	for {
		poll, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		for _, newest = range m.consumer.PollFetches(poll).Records() {
			values = append(values, string(newest.Value))
		}
		cancel()
		// A commit fails while the member has to join again.
		if newest != nil && string(newest.Value) == last && m.consumer.CommitRecords(ctx, newest) == nil {
			return strings.Join(values, " ")
		}
	}
}
