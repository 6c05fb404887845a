package point

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// newestBytesMax limits the download of the object at NewestKey. Its body is the point's key and the cluster id, each
// prefixed with its length as a varint.
const newestBytesMax = 4 << 10

// ErrNone says that there is no such restore point.
var ErrNone = errors.New("there is no restore point")

// Write uploads a point, and then updates the object at NewestKey to refer to the point. It returns the point's size.
func (p *Point) Write(ctx context.Context, store objstore.Store, secret string) (int, error) {
	data, err := p.Encode(secret)
	if err == nil {
		err = store.Put(ctx, p.Key, data)
	}
	if err == nil {
		key := NewestKey(p.Folder) // if it stays as it is, the listing leads to the point
		err = overwrite(ctx, store, key, seal(key, codec.Writer(header(newestMagic)).VarintText(p.Key).VarintText(p.Image.ClusterID)))
	}
	if err != nil {
		return 0, fmt.Errorf("write a restore point: %w", err)
	}
	return len(data), nil
}

// overwrite stores an object. It is no error if one exists, and the store forbids overwriting it.
func overwrite(ctx context.Context, store objstore.Store, key string, data []byte) error {
	err := store.Put(ctx, key, data)
	_, refused := errors.AsType[*objstore.RefusedError](err)
	if errors.Is(err, objstore.ErrImmutable) || refused && store.Get(ctx, key, 0, make([]byte, 1)) == nil {
		return nil
	}
	return err
}

// ProblemOf is tier.ProblemOf, also for the objects of this package.
func ProblemOf(err error) string {
	if errors.Is(err, ErrCorrupt) {
		return "is damaged"
	}
	return tier.ProblemOf(err)
}

// IsDamage reports whether a read has found its object missing or damaged, as opposed to a failure of the store.
func IsDamage(err error) bool { return ProblemOf(err) != "" }

// BadReadsMin is the number of reads that must find an object missing or damaged. One may be the network's fault.
const BadReadsMin = 3

// Reread repeats a read that finds damage, with each of the store's tier.Copies.
func Reread(store objstore.Store, read func(objstore.Store) error) (err error) {
	for range BadReadsMin {
		if err = tier.FromAnyCopy(store, IsDamage, read); !IsDamage(err) {
			break
		}
	}
	return err
}

// Read downloads and decodes a point, repeatedly if it seems lost.
func Read(ctx context.Context, store objstore.Store, key string) (p *Point, _ error) {
	err := Reread(store, func(from objstore.Store) error {
		data, err := from.GetAll(ctx, key, pointBytesMax)
		if err == nil {
			p, err = Decode(key, data)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the restore point %s: %w", key, err)
	}
	return p, nil
}

// Cluster is a folder with restore points.
type Cluster struct {
	Folder string
	// ClusterID comes from the object at NewestKey. It is "" if that object is missing, damaged or stale.
	ClusterID string
	// Points is in the order in which they were written.
	Points []Name
	// Missing is the point that the object at NewestKey names, if the store lacks it and has no later one.
	Missing *Name
}

// Clusters lists the folders of a store that have restore points, without downloading the points.
func Clusters(ctx context.Context, store objstore.Store) ([]Cluster, error) {
	all, err := ListAll(ctx, store)
	return slices.DeleteFunc(all, func(c Cluster) bool { return len(c.Points) == 0 }), err
}

// ListAll calls List for every folder of a store.
func ListAll(ctx context.Context, store objstore.Store) (clusters []Cluster, err error) {
	folders, err := store.Folders(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list the clusters: %w", err)
	}
	for _, folder := range folders {
		if objstore.CheckKey(folder) != nil {
			continue // unrelated data under the same URL
		}
		c, err := List(ctx, store, folder)
		if err != nil {
			return nil, err
		}
		clusters = append(clusters, c)
	}
	return clusters, nil
}

// List returns the restore points of a folder. The newest is among them even if the store's listing is out of date.
func List(ctx context.Context, store objstore.Store, folder string) (Cluster, error) {
	c := Cluster{Folder: folder}
	for entry, err := range store.List(ctx, PointsPrefix(folder)) {
		if err != nil {
			return Cluster{}, fmt.Errorf("list the restore points of %s: %w", folder, err)
		}
		if name, ok := ParseKey(entry.Key); ok {
			c.Points = append(c.Points, name)
		}
	}
	newest, clusterID, err := ReadNewest(ctx, store, folder)
	switch {
	case newest.Key != "" && errors.Is(err, io.ErrUnexpectedEOF): // the point exists; its reader finds the damage
	case errors.Is(err, objstore.ErrNotFound), errors.Is(err, ErrCorrupt), errors.Is(err, objstore.ErrTooLarge):
		if newest.Key != "" && !slices.ContainsFunc(c.Points, func(n Name) bool { return n.Key >= newest.Key }) {
			c.Missing = &newest
		}
		return c, nil // fall back to the listing alone
	case err != nil:
		return Cluster{}, fmt.Errorf("read %s: %w", NewestKey(folder), err)
	}
	// Other points of the newest point's generation are abandoned attempts.
	c.Points = append(slices.DeleteFunc(c.Points, func(n Name) bool { return n.Generation == newest.Generation }), newest)
	slices.SortStableFunc(c.Points, func(a, b Name) int { return cmp.Compare(a.Generation, b.Generation) })
	c.ClusterID = clusterID
	return c, nil
}

// ReadNewest reads a folder's object at NewestKey, and returns the newest point's name and the cluster id.
func ReadNewest(ctx context.Context, store objstore.Store, folder string) (name Name, clusterID string, err error) {
	data, err := store.GetAll(ctx, NewestKey(folder), newestBytesMax)
	if err != nil {
		return Name{}, "", err
	}
	body, err := unseal(NewestKey(folder), newestMagic, data)
	if err != nil {
		return Name{}, "", err
	}
	r := codec.NewReader(body)
	name, ok := ParseKey(r.VarintText())
	clusterID = r.VarintText()
	if !ok || name.Folder != folder || r.Finish() != nil {
		return Name{}, "", ErrCorrupt
	}
	// Check that the point exists: a delayed write may refer to a point that the sweep has since deleted.
	return name, clusterID, store.Get(ctx, name.Key, 0, make([]byte, headerBytes))
}

// At returns the newest point at or before a time. model.NoTimestamp selects the newest of all points.
func (c *Cluster) At(at model.Timestamp) (Name, error) {
	for _, name := range slices.Backward(c.Points) {
		if at == model.NoTimestamp || name.Time <= at {
			return name, nil
		}
	}
	if len(c.Points) == 0 {
		return Name{}, fmt.Errorf("%w in %s", ErrNone, c.Folder)
	}
	const layout = "2006-01-02T15:04:05.999Z07:00"
	return Name{}, fmt.Errorf("%w at or before %s: the oldest is of %s", ErrNone,
		at.Time().In(time.UTC).Format(layout), c.Points[0].Time.Time().In(time.UTC).Format(layout))
}

// The keys of points and tail objects are FOLDER/KIND/GENERATION-TIME-RANDOM. They sort by generation.
const (
	pointsKind = "/points/"
	tailsKind  = "/tails/"
	keyFormat  = "%s%s%012d-%013d-%016x"
)

// Name is the key of a restore point or tail object, with the fields that the key encodes.
type Name struct {
	Key    string
	Folder string
	// Generation is meta.Bucket.Generation in the image of the round that wrote the object. At most one point per
	// generation is committed.
	Generation int64
	// Time is when the round began. In the covered partitions, a point includes every write that was acknowledged
	// before then.
	Time model.Timestamp
}

// PointsPrefix returns the prefix of the keys of a folder's points.
func PointsPrefix(folder string) string { return folder + pointsKind }

// TailsPrefix returns the prefix of the keys of a folder's tail objects.
func TailsPrefix(folder string) string { return folder + tailsKind }

// NewestKey returns the key of the object that points to a folder's newest restore point. It is overwritten.
func NewestKey(folder string) string { return folder + "/newest" }

// NewName returns a unique name for a point.
func NewName(folder string, generation int64, at model.Timestamp) Name {
	n := Name{Folder: folder, Generation: generation, Time: at}
	n.Key = n.randomKey(pointsKind)
	return n
}

// NewTailKey returns a unique key for a tail object, with the folder, generation and time of the point n.
func (n Name) NewTailKey() string { return n.randomKey(tailsKind) }

func (n Name) randomKey(kind string) string {
	random := model.NewUUID()
	return fmt.Sprintf(keyFormat, n.Folder, kind, n.Generation, n.Time, random[8:])
}

// ParseKey parses the key of a point or tail object. It accepts only the exact format that this package writes.
func ParseKey(key string) (Name, bool) {
	folder, rest, _ := strings.Cut(key, "/")
	kind, last, _ := strings.Cut(rest, "/")
	kind = "/" + kind + "/"
	parts := strings.Split(last, "-")
	knownKind := kind == pointsKind || kind == tailsKind
	if len(parts) != 3 || !knownKind {
		return Name{}, false
	}
	// Parse errors can be ignored: an invalid number fails the round-trip comparison below.
	generation, _ := strconv.ParseInt(parts[0], 10, 64)
	at, _ := strconv.ParseInt(parts[1], 10, 64)
	random, _ := strconv.ParseUint(parts[2], 16, 64)
	if key != fmt.Sprintf(keyFormat, folder, kind, generation, at, random) {
		return Name{}, false
	}
	return Name{Key: key, Folder: folder, Generation: generation, Time: model.Timestamp(at)}, true
}
