package membership

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// logFixture applies metadata records to an eventLogger and captures what it logs at Info.
type logFixture struct {
	t   *testing.T
	log strings.Builder
	n   eventLogger
	now time.Time

	image *meta.Image
	index uint64
}

// newLogFixture returns the fixture of node 1 in a cluster of three. Node 1 leads all 100 partitions of one topic.
func newLogFixture(t *testing.T) *logFixture {
	t.Helper()
	r := &logFixture{t: t, now: time.Unix(1000, 0), image: new(meta.Image)}
	logger := slog.New(slog.NewTextHandler(&r.log, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
	r.n = newEventLogger(1, logger, none{})
	records := []meta.Record{&meta.ClusterRecord{ID: "c"}, &meta.TopicRecord{ID: model.TopicID{1}, Name: "many"}}
	for id := model.NodeID(1); id <= 3; id++ {
		records = append(records, &meta.RegisterBrokerRecord{
			ID: id, Epoch: 1,
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1, Protocol: "PLAINTEXT"}},
		})
	}
	for i := range 100 {
		all := []model.NodeID{1, 2, 3}
		records = append(records, &meta.PartitionRecord{
			Topic: model.TopicID{1}, Index: model.Partition(i), Replicas: all, ISR: all, Leader: 1,
		})
	}
	r.wantLog(records)
	return r
}

// wantLog applies records, and compares what is logged.
func (r *logFixture) wantLog(records []meta.Record, want ...string) {
	r.t.Helper()
	r.index++
	next, err := r.image.After(records, r.index)
	require.NoError(r.t, err)
	r.log.Reset()
	r.n.apply(next, r.now)
	r.image = next
	var got []string
	for line := range strings.Lines(r.log.String()) {
		got = append(got, strings.TrimSpace(line))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func brokerIs(id model.NodeID, fenced, leaving bool) []meta.Record {
	return []meta.Record{&meta.BrokerChangeRecord{ID: id, Epoch: 1, Fenced: fenced, Leaving: leaving}}
}

// inSync gives all partitions another ISR.
func (r *logFixture) inSync(isr ...model.NodeID) []meta.Record {
	var records []meta.Record
	for i := range 100 {
		records = append(records, &meta.PartitionChangeRecord{Topic: model.TopicID{1}, Index: model.Partition(i), ISR: isr, Leader: 1})
	}
	return records
}

func TestANodeThatGoesIsOneLine(t *testing.T) {
	r := newLogFixture(t)
	r.wantLog(brokerIs(2, true, false),
		`level=WARN msg="Node is down" node=2 reason="silent, gone, or stuck" partitions=100 unavailable=0`)
	r.wantLog(r.inSync(1, 3), `level=INFO msg="ISR updated" partition=many-0 isr="[1 3]" before="[1 2 3]" others=99`)
	r.now = r.now.Add(time.Minute)
	r.wantLog(brokerIs(2, false, false), `level=INFO msg="Node is back" node=2 away=1m0s`)
	r.wantLog(r.inSync(1, 2, 3), `level=INFO msg="ISR updated" partition=many-0 isr="[1 2 3]" before="[1 3]" others=99`)
	r.wantLog(brokerIs(3, false, true))
	r.wantLog(brokerIs(3, true, true), `level=WARN msg="Node is down" node=3 reason=stopped partitions=100 unavailable=0`)
}

// A node that was away does not log what happened meanwhile. It logs what is still so.
func TestUnfencedNodeLogsOnlyWhatIsStillTrue(t *testing.T) {
	r := newLogFixture(t)
	var leaderless []meta.Record
	for i := range 100 {
		leaderless = append(leaderless, &meta.PartitionChangeRecord{
			Topic: model.TopicID{1}, Index: model.Partition(i), Elect: true, Leader: model.NoNode,
		})
	}
	r.wantLog(append(leaderless, brokerIs(1, true, false)...))
	r.wantLog(brokerIs(2, true, false))
	r.wantLog(brokerIs(2, false, false))
	r.wantLog(brokerIs(3, true, false))
	r.wantLog(brokerIs(1, false, false),
		`level=WARN msg="Node is down" node=3 reason="silent, gone, or stuck" partitions=100 unavailable=0`)
}

// Partitions with one replica that are created or deleted change what a node's death would take.
func TestLowRedundancyIsLoggedOnceAndWhenItGrows(t *testing.T) {
	r := newLogFixture(t)
	single := func(topic byte, name string) []meta.Record {
		return []meta.Record{&meta.TopicRecord{ID: model.TopicID{topic}, Name: name},
			&meta.PartitionRecord{
				Topic: model.TopicID{topic}, Replicas: []model.NodeID{2}, ISR: []model.NodeID{2}, Leader: 2,
			}}
	}
	says := func(want string) {
		t.Helper()
		r.log.Reset()
		r.n.redundancy.warn(r.image, 3)
		if got := r.log.String(); want == "" && got != "" || !strings.Contains(got, want) || strings.Count(got, "\n") > 1 {
			t.Errorf("the log has %q, want %q", got, want)
		}
	}
	says("")
	r.wantLog(single(2, "a"))
	r.wantLog(single(3, "b"))
	says(`partitions=2 topics="[a b]"`)
	says("")
	r.wantLog([]meta.Record{&meta.RemoveTopicRecord{ID: model.TopicID{2}}})
	says("")
	r.wantLog(single(4, "c"))
	says(`partitions=2 topics="[b c]"`)
	r.wantLog([]meta.Record{&meta.RemoveTopicRecord{ID: model.TopicID{3}}, &meta.RemoveTopicRecord{ID: model.TopicID{4}}})
	says(`level=INFO msg="All partitions have several replicas"`)
}

func TestAClusterOfTwoIsWarned(t *testing.T) {
	var log strings.Builder
	e := newRedundancyMonitor(slog.New(slog.NewTextHandler(&log, nil)))
	for _, voters := range []int{1, 2, 2, 3} {
		e.warn(new(meta.Image), voters)
	}
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "add a third node") {
		t.Errorf("the log has %q", got)
	}
}
