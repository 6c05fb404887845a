//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
)

const (
	// inboundTopic is written at the standby, and mirrored by the cluster.
	inboundTopic = "inbound"
	inboundEvery = 10 * time.Millisecond
	// drillEvery is the pause between two drills of the cluster's mirror.
	drillEvery = 3 * time.Second
)

// mirrors has the cluster as the source of the mirror "out", and as the target of the mirror "in". The standby is at the
// other end of both.
type mirrors struct {
	standby  *cluster.Standby
	brokers  string // of the cluster
	cli, dir string
	producer *kgo.Client
	// recreated is the value in the last recreatedTopic, once stop has returned.
	recreated string
	stop      func() (written int64, err error)
}

// mirror starts the mirrors if the run has any, and returns their final check.
func (e *environment) mirror(ctx context.Context, c *cluster.Cluster, res *result) (check func(load.Options) error, err error) {
	target, ours := e.target.(cluster.Chronik)
	if !ours || !res.plan.Mirrored {
		return func(load.Options) error { return nil }, nil
	}
	m, err := startMirrors(ctx, e, c, target.Server, res)
	return func(o load.Options) (err error) {
		if res.mirrored, err = m.stop(); err != nil {
			return err
		}
		return m.check(ctx, o, res.mirrored)
	}, err
}

// startMirrors starts the standby, both mirrors, and a producer that writes each record's offset as its value.
func startMirrors(ctx context.Context, e *environment, c *cluster.Cluster, server string, res *result) (m *mirrors, err error) {
	starting, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	m = &mirrors{brokers: strings.Join(c.Bootstrap(), ","), cli: e.cli, dir: res.dir}
	if m.standby, err = c.StartStandby(starting, server, res.aclSettings()); err != nil {
		return nil, err
	}
	if m.producer, err = kgo.NewClient(kgo.SeedBrokers(m.standby.Address), kgo.DefaultProduceTopic(inboundTopic)); err != nil {
		return nil, err
	}
	_, err = kadm.NewClient(m.producer).CreateTopic(starting, 1, 1, nil, inboundTopic)
	err = errors.Join(err,
		m.run(starting, m.standby.Address, "create", "out", "--source", m.brokers, "--replication-factor", "1",
			"--topics", strings.Join([]string{topic, history.Source, history.Target}, ",")),
		m.run(starting, m.brokers, "create", "in", "--source", m.standby.Address, "--replication-factor", "3", "--topics", inboundTopic+","+recreatedTopic))
	if err != nil {
		m.producer.Close()
		return nil, err
	}
	writing, end := context.WithCancel(ctx)
	closeProducer := sync.OnceFunc(m.producer.Close)
	var written int64
	failed := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && sleepUntil(writing, time.Now().Add(inboundEvery)); written++ {
			err = m.producer.ProduceSync(ctx, kgo.StringRecord(strconv.FormatInt(written, 10))).FirstErr()
		}
		closeProducer()
		failed <- err
	}()
	var routine sync.WaitGroup
	var recreateErr error
	routine.Go(func() { m.drill(writing) })
	routine.Go(func() { m.recreated, recreateErr = m.recreate(writing) })
	m.stop = func() (int64, error) {
		end()
		routine.Wait()
		// A standby that has died never answers, and only Close makes the client give up on a record that it has sent.
		defer time.AfterFunc(time.Minute, closeProducer).Stop()
		err := <-failed
		return written, errors.Join(err, recreateErr)
	}
	return m, nil
}

// drill starts and ends drills of the cluster's mirror until ctx ends. Faults may fail any command, so check ends the last drill.
func (m *mirrors) drill(ctx context.Context) {
	for sleepUntil(ctx, time.Now().Add(drillEvery)) {
		_ = m.run(ctx, m.brokers, "drill", "start", "in", "--yes")
		_ = m.run(ctx, m.brokers, "drill", "end", "in", "--yes")
	}
}

// run runs a command of chronik mirror.
func (m *mirrors) run(ctx context.Context, brokers string, args ...string) error {
	_, err := m.output(ctx, brokers, args...)
	return err
}

// output is like run, and returns what the command has printed.
func (m *mirrors) output(ctx context.Context, brokers string, args ...string) ([]byte, error) {
	command := exec.CommandContext(ctx, m.cli, append(append([]string{"mirror"}, args...), "--brokers", brokers)...)
	command.Env = []string{"HOME=" + m.dir} // keeps the user's own profiles out
	var messages strings.Builder
	command.Stderr = &messages
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("chronik mirror %s: %w: %s%s", strings.Join(args, " "), err, out, &messages)
	}
	return out, nil
}

// check has both mirrors catch up and prove that they are equal. The standby's copies go into the history as a replica's.
// Then the cluster's mirror is promoted, and has to have every record. The standby's is failed over.
func (m *mirrors) check(ctx context.Context, o load.Options, written int64) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	err := errors.Join(
		m.run(ctx, m.brokers, "drill", "end", "in", "--yes"),
		m.run(ctx, m.standby.Address, "status", "out", "--wait"), m.run(ctx, m.standby.Address, "verify", "out"),
		m.run(ctx, m.brokers, "status", "in", "--wait"), m.run(ctx, m.brokers, "verify", "in"), m.run(ctx, m.brokers, "promote", "in"))
	if err != nil {
		return err
	}
	for _, of := range []load.Options{o, o.Transactional(history.Source), o.Transactional(history.Target)} {
		err = errors.Join(err, load.ReadMirror(ctx, of, m.standby.Address, m.standby.ID))
	}
	return errors.Join(err, readInbound(ctx, o.Bootstrap, written), readRecreated(ctx, o.Bootstrap, m.recreated), m.failOver(ctx))
}

func readInbound(ctx context.Context, brokers []string, written int64) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(inboundTopic))
	if err != nil {
		return err
	}
	defer client.Close()
	for next := int64(0); next < written; {
		for _, r := range client.PollFetches(ctx).Records() {
			if r.Offset != next || string(r.Value) != strconv.FormatInt(next, 10) {
				return fmt.Errorf("%s has %q at offset %d, where %d belongs", inboundTopic, r.Value, r.Offset, next)
			}
			next++
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s has %d of %d records: %w", inboundTopic, next, written, ctx.Err())
		}
	}
	return nil
}
