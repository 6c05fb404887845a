package restore

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// checkContent refuses a point with metadata that no controller would have committed. Anybody who can write to the store
// can give an object a valid checksum, and names become paths.
func checkContent(p *point.Point) error {
	for t := range p.Image.Topics.All() {
		if !controller.ValidTopicName(t.Name) || len(t.Partitions) == 0 {
			return fmt.Errorf("%s is not valid: it has a topic %.100q with %d partitions", p.Key, t.Name, len(t.Partitions))
		}
	}
	for _, source := range p.Image.Bucket.Sources {
		if !isFolder(source.ID) || source.ID == p.Folder {
			return fmt.Errorf("%s is not valid: it refers to a folder %.100q", p.Key, source.ID)
		}
	}
	return nil
}

func isFolder(name string) bool { return objstore.CheckKey(name) == nil && folderOf(name) == name }

// checkNotOwn refuses sources that include the cluster's own folder. Its sweep there goes by older metadata, and would
// delete what comes back.
func checkNotOwn(sources []meta.BucketSource, own string) error {
	if slices.ContainsFunc(sources, func(s meta.BucketSource) bool { return s.ID == own }) {
		return fmt.Errorf("the cluster of folder %s was restored from this one: restore it into nodes with empty directories", sources[0].ID)
	}
	return nil
}
