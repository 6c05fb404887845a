package tiering

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Shorten uploads the next generation of a partition's remote log, without the offsets from end on. A mirror's reversal commits it
// together with the truncation of the log. Any node may call it. The former objects stay for as long as a restore point names them.
//
// A compacted log is whole on disk, and is copied again instead.
func (c *Copier) Shorten(ctx context.Context, image *meta.Image, t *meta.Topic, p model.Partition, end model.Offset) (*model.RemoteLog, error) {
	current := t.RemoteOf(p)
	if current.Compacted || end <= t.StartOf(p) {
		return &model.RemoteLog{Generation: current.Generation + 1}, nil
	}
	folder, err := c.options.Folder.ID(ctx)
	if err != nil {
		return nil, err
	}
	edit, err := c.options.Bucket.Edit(ctx, current, tier.Name{
		Bucket: folder, Topic: t.ID, Partition: p, Generation: current.Generation + 1, LeaderEpoch: t.Partitions[p].LeaderEpoch, Index: image.Index,
	})
	if err == nil {
		err = edit.DropFrom(ctx, end)
	}
	if err != nil {
		return nil, err
	}
	written, err := edit.Finish(ctx, model.TimestampOf(time.Now()))
	if err != nil {
		return nil, err
	}
	return new(tierpolicy.Repaired(current, written)), c.options.Folder.CheckMarker(ctx) // a good copy must not be replaced by one in another store
}
