package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/metadata/quorum"
)

// openQuorum opens the metadata.
func (b *Broker) openQuorum(ctx context.Context) (err error) {
	o := b.quorumOptions()
	o.Spare = true
	if b.config.Cluster == nil { // the directory of a cluster's node tells it by its cluster id
		if o.Served, err = b.dirs.HasServed(); err != nil {
			return err
		}
	}
	b.quorum, err = quorum.New(o)
	if errors.Is(err, quorum.ErrNoSpare) {
		if joined := b.listenForCopy(ctx); joined != nil {
			return joined
		}
		return fmt.Errorf("%w; the partitions are left as they are: repeat this command with `recover` added, which goes on "+
			"with what can be read; or keep this data directory, and start the node on a backup", err)
	}
	return err
}
