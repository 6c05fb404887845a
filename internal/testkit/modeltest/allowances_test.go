package modeltest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

func TestADeletedTopicExcusesNoLossOfItsSuccessor(t *testing.T) {
	deleted, live := model.TopicID{1}, model.TopicID{2}
	lossOf := func(id model.TopicID) bucketjob.Loss {
		return bucketjob.Loss{Topic: "t0", End: 5, Key: fmt.Sprintf("folder/logs/%s/0/1-0-7-a.data", id)}
	}
	got := lostOutside([]bucketjob.Loss{lossOf(deleted), lossOf(live)}, []model.TopicID{deleted})
	if !slices.Equal(got, []bucketjob.Loss{lossOf(live)}) {
		t.Errorf("the losses without an excuse are %v", got)
	}
}

func TestAnOpenTransactionExcusesOnlyACommittedRecordBehindIt(t *testing.T) {
	record := func(producer int64, key string) *kgo.Record {
		return &kgo.Record{ProducerID: producer, Key: []byte(key)}
	}
	marker := func(producer int64, kind kmsg.ControlRecordKeyType) *kgo.Record {
		key := kmsg.ControlRecordKey{Type: kind}
		return &kgo.Record{ProducerID: producer, Key: key.AppendTo(nil), Attrs: kgo.NewRecordAttrs(kgo.RecordAttrsOpts{Control: true})}
	}
	open, ours := record(1, "open"), record(2, "ours")
	for name, c := range map[string]struct {
		behindOpen []*kgo.Record
		lacks      bool
	}{
		"committed":        {[]*kgo.Record{open, ours, marker(2, kmsg.ControlRecordKeyTypeCommit)}, false},
		"missing":          {[]*kgo.Record{open}, true},
		"aborted":          {[]*kgo.Record{open, ours, marker(2, kmsg.ControlRecordKeyTypeAbort), marker(2, kmsg.ControlRecordKeyTypeCommit)}, true},
		"without a marker": {[]*kgo.Record{open, ours, marker(3, kmsg.ControlRecordKeyTypeCommit)}, true},
	} {
		now := &holdings{topics: map[string]*heldTopic{"a": {logs: []*heldLog{{open: 0, behindOpen: c.behindOpen}}}}}
		has, lacks := sideTransaction{key: "ours", topics: []string{"a"}}.find(now, &holdings{})
		if (len(lacks) > 0) != c.lacks || (len(has) > 0) == c.lacks {
			t.Errorf("%s: %v have the record, and %v lack it", name, has, lacks)
		}
	}
}
