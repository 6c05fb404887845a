package producer

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/record"
)

func TestAProducerIsLentToOneCallAtATime(t *testing.T) {
	p, id := NewPool(10), partitionID{}
	p.put(id, record.Producer{ID: 1})
	p.put(id, record.Producer{ID: 2})
	if other := p.take(partitionID{topic: [16]byte{1}}); other != nil {
		t.Errorf("another topic got %+v", other)
	}
	first := p.take(id)
	p.put(id, record.Producer{ID: 3})
	second, third, none := p.take(id), p.take(id), p.take(id)
	if first.ID != 2 || second.ID != 3 || third.ID != 1 || none != nil {
		t.Errorf("got %+v, %+v, %+v and %+v", first, second, third, none)
	}
}

func TestOnlyANewPartitionDisplacesAnother(t *testing.T) {
	p := NewPool(3)
	for partition := range int32(10) {
		id := partitionID{partition: partition}
		p.put(id, record.Producer{ID: 1})
		p.put(id, *p.take(id))
		p.put(id, record.Producer{ID: 2})
		if want := min(int(partition)+1, 3); len(p.idle) != want || len(p.idle[id]) != 2 {
			t.Fatalf("after partition %d the pool has %v", partition, p.idle)
		}
	}
}

func TestAProducerIsGivenUpBeforeItsEpochOverflows(t *testing.T) {
	w := writer{next: &record.Producer{Epoch: epochMax - 2, BaseSequence: 5}}
	w.renewEpoch()
	if *w.next != (record.Producer{Epoch: epochMax - 1}) {
		t.Errorf("got %+v", w.next)
	}
	w.renewEpoch()
	if w.next != nil {
		t.Errorf("got %+v", w.next)
	}
}
