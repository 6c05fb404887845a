package tiering

import (
	"context"
	"slices"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CopyAhead copies the waiting records of busy partitions, so that the next restore point need not upload them as tails;
// see tierpolicy.CopiesAhead. covered returns the offset up to which the last point has a partition. CopyAhead returns when
// the copies are committed, or when ctx ends, which does not stop them.
func (c *Copier) CopyAhead(ctx context.Context, covered func(model.TopicID, model.Partition) model.Offset) {
	var copying []*leadership
	for _, l := range c.leaderships() {
		p := l.partition
		from := max(covered(p.TopicID(), p.Name().Partition), p.State().Remote.End)
		if p.Offsets().LastStable <= from {
			continue
		}
		s, log, err := c.policyInputs(l)
		if err != nil {
			continue
		}
		if newBytes, err := p.Source().BytesFrom(max(from, log.From())); err == nil && tierpolicy.CopiesAhead(&s, &log, newBytes) {
			l.ahead.Store(int64(log.Stable))
			c.checkQueue.add(p)
			copying = append(copying, l)
		}
	}
	_, _ = c.options.Relay.AwaitImage(ctx, func(image *meta.Image) bool { // without the copies, the point has longer tails
		copying = slices.DeleteFunc(copying, func(l *leadership) bool {
			topic, n := image.Topics.ByID(l.partition.TopicID()), l.partition.Name().Partition
			return topic == nil || topic.Partitions[n].LeaderEpoch != l.epoch || int64(topic.RemoteOf(n).End) >= l.ahead.Load()
		})
		return len(copying) == 0
	})
}
