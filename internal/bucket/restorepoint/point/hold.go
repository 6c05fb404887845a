package point

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// RestoreRetention is the one of a point's Defaults that says how long its cluster kept points.
const RestoreRetention = "remote.restore.retention.ms"

// Hold keeps the sweep out of a folder that was taken over, so that its points stay whole. It is stored in that folder.
// The zero value holds nothing.
type Hold struct {
	// Since is the time of the take-over.
	Since model.Timestamp
	// Retention is the RestoreRetention of the folder's cluster.
	Retention time.Duration
}

func holdKey(folder string) string { return folder + "/hold" }

// NewHold returns a hold that begins now, or the zero value if the folder has no points. If none tells the retention, as those
// of earlier releases may not, the built-in default applies.
func NewHold(ctx context.Context, store objstore.Store, folder string) (h Hold, _ error) {
	c, err := List(ctx, store, folder)
	if err != nil && !IsDamage(err) || len(c.Points) == 0 {
		return h, err
	}
	var layers settings.Layers
	for _, name := range slices.Backward(c.Points) {
		if p, err := Read(ctx, store, name.Key); err == nil {
			layers = settings.Layers{BrokerDefault: p.Image.Configs.Of(meta.Resource{Type: meta.BrokerResource}), Static: p.Defaults}
			break
		} else if !IsDamage(err) {
			return h, err
		}
	}
	return Hold{model.TimestampOf(time.Now()), layers.RemoteValues().RestoreRetention}, nil
}

// Write stores the hold, unless it is zero.
func (h Hold) Write(ctx context.Context, store objstore.Store, folder string) error {
	if h.Since == 0 {
		return nil
	}
	key := holdKey(folder)
	return overwrite(ctx, store, key, seal(key, codec.Writer(header(holdMagic)).Varints(int64(h.Since), h.Retention.Milliseconds())))
}

// ReadHold returns a folder's hold, or the zero value if that is missing or damaged.
func ReadHold(ctx context.Context, store objstore.Store, folder string) (Hold, error) {
	key := holdKey(folder)
	data, err := store.GetAll(ctx, key, newestBytesMax)
	if err == nil {
		data, err = unseal(key, holdMagic, data)
	}
	if IsDamage(err) {
		return Hold{}, nil
	} else if err != nil {
		return Hold{}, fmt.Errorf("read %s: %w", key, err)
	}
	r := codec.NewReader(data)
	return Hold{model.Timestamp(r.Varint()), settings.Milliseconds(r.Varint())}, nil
}

// DeleteAll deletes a folder's points, and then its hold.
func DeleteAll(ctx context.Context, store objstore.Store, folder string) error {
	c, err := List(ctx, store, folder)
	keys := []string{NewestKey(folder)}
	for entry, err := range store.List(ctx, PointsPrefix(folder)) { // c lacks abandoned attempts, and the listing may lack the newest
		if err != nil {
			return err
		}
		keys = append(keys, entry.Key)
	}
	if n := len(c.Points); n > 0 && !slices.Contains(keys, c.Points[n-1].Key) {
		keys = append(keys, c.Points[n-1].Key)
	}
	if err == nil {
		err = store.Delete(ctx, keys)
	}
	if err != nil {
		return fmt.Errorf("delete the restore points of %s: %w", folder, err)
	}
	return store.Delete(ctx, []string{holdKey(folder)})
}
