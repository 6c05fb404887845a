package restore

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// checkContent rejects a restore point with invalid topics or folder names. The checksum is not enough: anyone who can
// write to the store can forge it, and these names become paths.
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

// isFolder reports whether name is a valid key with a single path element.
func isFolder(name string) bool { return objstore.CheckKey(name) == nil && folderOf(name) == name }

// checkNotOwn rejects a restore whose sources include this cluster's own folder. The sweep of that folder decides by
// metadata from before the restore, and would delete objects that the restored topics need.
func checkNotOwn(sources []meta.BucketSource, own string) error {
	if slices.ContainsFunc(sources, func(s meta.BucketSource) bool { return s.ID == own }) {
		return fmt.Errorf("the cluster of folder %s was restored from this one: restore it into nodes with empty directories",
			sources[0].ID)
	}
	return nil
}
