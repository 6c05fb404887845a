package replication

import (
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
)

// waitingStream takes frames only from a writer that may wait, and counts their entries.
type waitingStream struct {
	Stream
	entries int
}

func (*waitingStream) TryWrite([]byte) bool { return false }

func (s *waitingStream) Write(frame []byte) (err error) {
	for ; len(frame) > 0 && err == nil; s.entries++ {
		_, frame, err = nextEntry(frame)
	}
	return err
}

func TestAnAcknowledgementBehindAnUnwrittenFrameIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, stream := newFollowerEnd(nil), new(waitingStream)
		in.sender.setStream(stream)
		for range 2 { // both are pushed before the stream's goroutine wakes up
			in.out.put(new(partition.Partition), replica.Message{Kind: replica.Ack, End: 1}, partition.CallerSends)
			if !in.sender.trySend() {
				in.out.notify()
			}
		}
		go in.write(t.Context())
		synctest.Wait()
		if stream.entries != 2 {
			t.Errorf("%d of 2 acknowledgements were sent", stream.entries)
		}
	})
}
