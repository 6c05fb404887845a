package restore

import (
	"context"

	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// deleteOtherUploads deletes the data objects and manifests that only a copy of this cluster can have written to its
// folder. The sweep would take them for uploads under way until their partitions have got as far, which may be never.
func (s *Service) deleteOtherUploads(ctx context.Context, c *comparison) error {
	suspects := make(map[string]rules.LogObject)
	flush := func() error {
		image, err := s.Relay.Newest(ctx) // after the listing, so no own uploader of these has had a newer image
		if err != nil {
			return err
		}
		var keys []string
		for key, o := range suspects {
			if rules.Ahead(image, o) {
				keys = append(keys, key)
			}
		}
		clear(suspects)
		if len(keys) == 0 {
			return nil
		}
		if err := s.Folder.Confirm(ctx); err != nil {
			return err
		}
		return c.store.Delete(ctx, keys)
	}
	for entry, err := range c.store.List(ctx, c.result.Folder+"/logs/") {
		if err != nil {
			return err
		}
		name, ok := tier.ParseKey(entry.Key)
		o := rules.LogObject{
			Topic: name.Topic, Partition: name.Partition, Generation: name.Generation, LeaderEpoch: name.LeaderEpoch, Index: name.Index,
		}
		_, damaged := c.damaged[partitionID{name.Topic, name.Partition}] // its repair may need them
		if ok && !damaged && rules.Ahead(s.Relay.Image(), o) {
			suspects[entry.Key] = o
		}
		if len(suspects) == objstore.PageKeys {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}
