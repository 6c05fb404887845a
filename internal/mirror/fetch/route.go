package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// missingMax is how long the source has to deny a partition before that counts as deleted: a broker's metadata may lag.
const missingMax = 10 * time.Second

var (
	errUncommitted = errors.New("its replicas here have not committed what was copied")
	errHalted      = errors.New("it has halted")
)

// route begins an attempt for each task, and gives it to a lane of the source's leader. Those that fail wait again.
func (l *link) route(ctx context.Context, tasks []*task) {
	for _, t := range tasks {
		t.attempt = attempt{epoch: t.p.State().LeaderEpoch, sourceEpoch: model.NoLeaderEpoch, sent: model.NoOffset}
	}
	addresses, changes := l.locate(ctx, tasks)
	l.alter(ctx, changes)
	for _, a := range changes {
		a.t.problem = a.err
		if a.err == nil && a.Halt != nil {
			a.t.problem = errHalted
		}
	}
	var failed []*task
	ready := make(map[string][]*task)
	for _, t := range tasks {
		if t.problem == nil {
			t.problem = t.begin()
		}
		if t.problem != nil {
			failed = append(failed, t)
		} else {
			ready[addresses[t]] = append(ready[addresses[t]], t)
		}
	}
	l.complain(ctx, tasks)
	for address, some := range ready {
		l.assign(ctx, address, some)
	}
	l.giveBack(failed)
}

// begin takes the leader epoch and the end for an attempt, once the whole log is committed.
func (t *task) begin() error {
	role := t.p.State()
	o, err := t.p.Visible(role.LeaderEpoch)
	switch {
	case err != nil:
		return err
	case o.HighWatermark < o.End:
		return errUncommitted
	case role.LeaderEpoch != t.epoch && role.LeaderEpoch != role.Mirrored.Floor:
		return errNewEpoch // other than by a raise
	}
	t.epoch, t.common = role.LeaderEpoch, o.End
	return nil
}

// complain logs a problem that has lasted for some seconds.
func (l *link) complain(ctx context.Context, tasks []*task) {
	lasting := slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.failures < 10 })
	if len(lasting) == 0 || time.Since(l.complained) < complainEvery || ctx.Err() != nil {
		return
	}
	l.complained = time.Now()
	l.mu.Lock()
	problem := lasting[0].progress.problem
	l.mu.Unlock()
	l.Logger.Warn("Partitions of a mirror are not copied; the node keeps trying", "mirror", l.mirror.Name, "partitions", len(lasting),
		"first", lasting[0].p.Name(), "error", problem)
}

// locate returns the addresses of the tasks' leaders at the source, and the changes that the metadata needs first. It sets
// the problems of tasks that have neither.
func (l *link) locate(ctx context.Context, tasks []*task) (addresses map[*task]string, changes []alteration) {
	names := make(map[string]bool)
	for _, t := range tasks {
		names[t.p.Name().Topic] = true
	}
	r, err := l.askMetadata(ctx, slices.Sorted(maps.Keys(names)))
	if err != nil {
		_, other := errors.AsType[*otherClusterError](err)
		for _, t := range tasks {
			t.problem = err
			if other {
				changes = append(changes, halting(t, err.Error()+"; give the right address with chronik mirror update, and resume"))
			}
		}
		return nil, changes
	}
	source := viewOf(r)
	l.brokers = slices.Sorted(maps.Values(source.brokers))
	addresses = make(map[*task]string, len(tasks))
	for _, t := range tasks {
		var halt string
		addresses[t], halt, t.problem = source.find(t)
		switch {
		case halt != "":
			changes = append(changes, halting(t, halt+rules.Remedy))
		case t.problem == nil && int64(t.epoch) < int64(max(t.sourceEpoch, 0))+controller.EpochLead:
			changes = append(changes, alteration{t: t, MirroredLogChange: t.change()})
		}
	}
	return addresses, changes
}

// askMetadata asks the broker of the last time, or else the next of the bootstrap servers and known brokers. Only a
// bootstrap server yields an *otherClusterError, since another cluster may have got a former broker's address.
func (l *link) askMetadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	if l.control != nil {
		if r, err := l.control.metadata(l.mirror.SourceID, topics); err == nil && len(r.Brokers) > 0 {
			return r, nil
		}
		l.hangUp()
	}
	if l.options == nil {
		o, err := l.Connect(l.mirror)
		if err != nil {
			return nil, err
		}
		l.options = &o
	}
	known := slices.Concat(l.options.Servers, l.brokers)
	if len(known) == 0 {
		return nil, errors.New("the mirror has no address of its source")
	}
	address := known[l.dials%len(known)]
	l.dials++
	var r *kmsg.MetadataResponse
	c, err := dial(ctx, l.options, address, l.buffers)
	if err == nil {
		l.control = c
		r, err = c.metadata(l.mirror.SourceID, topics)
	}
	if err == nil && len(r.Brokers) == 0 {
		err = errors.New("it knows no brokers yet")
	}
	if err == nil {
		return r, nil
	}
	l.hangUp()
	if !slices.Contains(l.options.Servers, address) {
		err = errors.New(err.Error())
	}
	return nil, atBroker(address, err)
}

func atBroker(address string, err error) error {
	return fmt.Errorf("the source's broker at %s: %w", address, err)
}

func (l *link) hangUp() {
	if l.control != nil {
		l.control.close()
		l.control = nil
	}
}

// sourceView is a Metadata response, indexed.
type sourceView struct {
	brokers    map[int32]string
	topics     map[string]*kmsg.MetadataResponseTopic
	partitions map[model.TopicPartition]*kmsg.MetadataResponseTopicPartition
}

func viewOf(r *kmsg.MetadataResponse) *sourceView {
	v := &sourceView{
		make(map[int32]string), make(map[string]*kmsg.MetadataResponseTopic), make(map[model.TopicPartition]*kmsg.MetadataResponseTopicPartition),
	}
	for _, b := range r.Brokers {
		v.brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for i, topic := range r.Topics {
		if topic.Topic == nil {
			continue
		}
		v.topics[*topic.Topic] = &r.Topics[i]
		for n, p := range topic.Partitions {
			v.partitions[model.TopicPartition{Topic: *topic.Topic, Partition: model.Partition(p.Partition)}] = &topic.Partitions[n]
		}
	}
	return v
}

// find sets a task's source id and epoch, and returns its leader's address, or why it has to halt, or why to wait.
func (v *sourceView) find(t *task) (address, halt string, _ error) {
	name, mirrored := t.p.Name(), t.p.State().Mirror
	topic, p := v.topics[name.Topic], v.partitions[name]
	if topic == nil || mirrored == nil {
		return "", "", errors.New("the source's metadata leaves its topic out")
	}
	if code := topic.ErrorCode; code != 0 && code != kerr.UnknownTopicOrPartition.Code {
		return "", "", sourceError(code)
	}
	t.sourceID = topic.TopicID
	if none := (model.TopicID{}); t.sourceID != none && mirrored.SourceID != none && t.sourceID != mirrored.SourceID {
		return "", fmt.Sprintf("the source's topic was deleted and created anew, with the id %s", t.sourceID), nil
	}
	if p == nil {
		t.missing = cmp.Or(t.missing, time.Now())
		if time.Since(t.missing) >= missingMax {
			t.missing, halt = time.Time{}, "the source has deleted the topic"
		}
		return "", halt, errors.New("the source does not have it")
	}
	t.missing, t.sourceEpoch = time.Time{}, model.LeaderEpoch(p.LeaderEpoch)
	if address = v.brokers[p.Leader]; address == "" {
		return "", "", errors.New("it has no leader at the source")
	}
	return address, "", nil
}

// sourceError returns the error for a code in a response of the source.
func sourceError(code int16) error {
	if code == kerr.TopicAuthorizationFailed.Code {
		return errors.New("the source denies the mirror's user this topic; allow it READ and DESCRIBE there")
	}
	return fmt.Errorf("the source answers %w", kerr.ErrorForCode(code))
}
