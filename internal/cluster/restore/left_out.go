package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/objstore"
)

// leftOutBytesMax limits the download of the object at leftOutKey.
const leftOutBytesMax = 16 << 20

// leftOutKey returns the key of the object that lists, one in a line, the topics of which the restore of a folder's
// cluster has left records out. No metadata names their objects, so a take-over would let the sweep delete them.
func leftOutKey(folder string) string { return folder + "/left-out" }

// markLeftOut records in this cluster's folder that a restore leaves out records of these topics.
func (s *Service) markLeftOut(ctx context.Context, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	folder, err := s.Folder.ID(ctx)
	if err != nil {
		return err
	}
	store, err := s.openRetrying(s.URL)
	if err != nil {
		return err
	}
	err = store.Put(ctx, leftOutKey(folder), []byte(strings.Join(topics, "\n")+"\n"))
	if err != nil && !errors.Is(err, objstore.ErrImmutable) { // an earlier attempt's list protects the objects too
		return fmt.Errorf("write %s: %w", leftOutKey(folder), err)
	}
	return nil
}

// checkLeftOut refuses the first take-over of a folder from which a later restore of the chain has left records out.
func (s *Service) checkLeftOut(ctx context.Context, p *takeOverPlan) error {
	storeOf, err := s.routeRetrying(p.sources)
	if err != nil || p.request.AllowLoss {
		return err
	}
	unread := []string{p.own}
	for _, source := range p.sources {
		f := findFolder(p.taken, source.ID)
		if f != nil && !source.Owned && !slices.ContainsFunc(p.ownersOf(f), p.isOurs) {
			for _, folder := range unread {
				if err := checkNoneLeftOut(ctx, storeOf(folder), folder); err != nil {
					return err
				}
			}
			unread = nil
		}
		unread = append(unread, source.ID)
	}
	return nil
}

func checkNoneLeftOut(ctx context.Context, store objstore.Store, folder string) error {
	if folder == "" {
		return nil
	}
	data, err := store.GetAll(ctx, leftOutKey(folder), leftOutBytesMax)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("read %s: %w", leftOutKey(folder), err)
	}
	return fmt.Errorf("a restore has skipped records of these topics: %.1000s. A take-over deletes what is left of them, and the earlier "+
		"points that may still have them. Save those from a restore into a spare cluster, and then add --allow-loss",
		abbreviate(strings.Fields(string(data))))
}
