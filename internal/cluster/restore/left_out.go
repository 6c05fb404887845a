package restore

import (
	"context"
	"errors"
	"fmt"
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
	store, err := s.Open(s.URL)
	if err != nil {
		return err
	}
	err = objstore.Retrying(store, storeRetryMax).Put(ctx, leftOutKey(folder), []byte(strings.Join(topics, "\n")+"\n"))
	if err != nil && !errors.Is(err, objstore.ErrImmutable) { // an earlier attempt's list protects the objects too
		return fmt.Errorf("write %s: %w", leftOutKey(folder), err)
	}
	return nil
}

// readLeftOut returns the topics that markLeftOut has recorded in a folder.
func readLeftOut(ctx context.Context, store objstore.Store, folder string) ([]string, error) {
	data, err := store.GetAll(ctx, leftOutKey(folder), leftOutBytesMax)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", leftOutKey(folder), err)
	}
	return strings.Split(strings.TrimSpace(string(data)), "\n"), nil
}
