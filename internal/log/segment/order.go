package segment

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Order checks the base offsets of consecutive batches in a Log, since no CRC covers them. Scanner has GapRules for that.
//
// A flipped bit that raises a base offset looks like a gap from compaction. Only the following batch tells them apart: in
// 250, 382, 259 the second batch is damaged. So a batch after a gap passes only if the following one begins after it.
type Order struct {
	Next model.Offset // the next batch must not begin below it
	End  model.Offset // where the segment's offsets end
}

// Check checks the next batch, and advances Next. data has the file's bytes from the batch on, at least its header.
func (o *Order) Check(l Log, data []byte, at Span) error {
	b, end := record.Batch(data), o.End
	if b.BaseOffset() > o.Next && at.Position+at.Size+record.HeaderSize <= l.Size {
		following := data[min(at.Size, int64(len(data))):]
		if len(following) < record.HeaderSize {
			following = make([]byte, record.HeaderSize)
			if err := readFull(l.File, l.Name, following, at.Position+at.Size); err != nil {
				return err
			}
		}
		end = min(end, record.Batch(following).BaseOffset())
	}
	if b.BaseOffset() < o.Next || b.NextOffset() <= b.BaseOffset() || b.NextOffset() > end {
		return l.corrupt(at.Position, o.Next, fmt.Errorf("the offsets %d to %d are out of order", b.BaseOffset(), b.LastOffset()))
	}
	o.Next = b.NextOffset()
	return nil
}
