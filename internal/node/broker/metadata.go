package broker

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/metadata/quorum"
)

// openQuorum opens the metadata.
func (b *Broker) openQuorum() (err error) {
	o := b.quorumOptions()
	o.Spare = true
	if b.config.Cluster == nil { // the directory of a cluster's node tells it by its cluster id
		if o.Served, err = b.dirs.HasServed(); err != nil {
			return err
		}
	}
	b.quorum, err = quorum.New(o)
	if errors.Is(err, quorum.ErrNoSpare) {
		return fmt.Errorf("%w; the partitions are left as they are: restore the data directory from a backup, or repeat this command "+
			"with `recover` added, which goes on with what can be read", err)
	}
	return err
}
