package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// probesMax limits the concurrent requests that check whether objects exist.
const probesMax = 32

// fault describes a missing or damaged object.
type fault struct {
	key, problem string
	// end is the end of the affected offsets. Deleting the records below end removes the need for the object.
	end model.Offset
}

// checker compares objects with their manifests and the metadata. It never lists the store, since a listing may be stale.
type checker struct {
	storeOf func(key string) objstore.Store
	reader  *tier.Bucket
	readAll bool
	probes  chan struct{} // a semaphore
}

func newChecker(storeOf func(string) objstore.Store, readAll bool) checker {
	return checker{storeOf: storeOf, reader: logReader(storeOf), readAll: readAll, probes: make(chan struct{}, probesMax)}
}

// damageOf describes the damage that a read error shows, such as "is missing". It returns "" for nil, and for errors
// that are not about the object, as when the store is down.
func damageOf(err error) string {
	damaged, isDamaged := errors.AsType[*tier.DamagedError](err)
	switch {
	case isDamaged:
		return "is damaged: " + damaged.Reason
	case errors.Is(err, objstore.ErrNotFound):
		return "is missing"
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "is too short"
	case errors.Is(err, objstore.ErrTooLarge):
		return "is too long"
	case errors.Is(err, point.ErrCorrupt):
		return "is damaged"
	}
	return ""
}

func isDamage(err error) bool { return damageOf(err) != "" }

// probe checks that objects exist in full length, by reading the last byte of each. It returns each object's damage, or
// "" for none.
func (c *checker) probe(ctx context.Context, objects []tier.Object, progress *jobs.Tracker) ([]string, error) {
	damage := make([]string, len(objects))
	group, ctx := errgroup.WithContext(ctx)
	for i, o := range objects {
		c.probes <- struct{}{}
		group.Go(func() error {
			defer func() { <-c.probes }()
			err := c.storeOf(o.Key).Get(ctx, o.Key, max(o.Size-1, 0), make([]byte, 1))
			damage[i] = damageOf(err)
			if damage[i] != "" {
				err = nil
			}
			if !c.readAll {
				progress.Add(1)
			}
			return err
		})
	}
	return damage, group.Wait()
}

// checkLog checks a remote log's manifest, and its objects that end after an offset.
func (c *checker) checkLog(
	ctx context.Context, log *model.RemoteLog, from model.Offset, progress *jobs.Tracker,
) ([]fault, error) {
	objects, faults, err := c.listObjects(ctx, log)
	if err != nil {
		return nil, err
	}
	objects = slices.DeleteFunc(objects, func(o tier.Object) bool { return o.End <= from })
	damage, err := c.probe(ctx, objects, progress)
	if err == nil && c.readAll && len(faults) == 0 {
		err = c.readObjects(ctx, log, objects, damage, progress)
	}
	for i, o := range objects {
		if damage[i] != "" {
			faults = append(faults, fault{o.Key, fmt.Sprintf("object %s, with offsets %d to %d, %s",
				o.Key, o.Start, o.End-1, damage[i]), o.End})
		}
	}
	return faults, err
}

// listObjects returns the data objects in the readable part of a manifest, and the manifest's own faults: damage, gaps,
// and differences from the metadata.
func (c *checker) listObjects(ctx context.Context, log *model.RemoteLog) (objects []tier.Object, faults []fault, _ error) {
	report := func(key, problem string) {
		faults = append(faults, fault{key, "manifest " + key + " " + problem, log.End})
	}
	next := log.Start
	for o, err := range c.reader.Objects(ctx, log) {
		if isDamage(err) {
			report(c.unreadablePart(ctx, log), damageOf(err))
			return objects, faults, nil
		}
		if err != nil {
			return nil, nil, err
		}
		if o.Start != next {
			report(log.Manifest, fmt.Sprintf("continues at offset %d after %d", o.Start, next))
		}
		objects = append(objects, o)
		next = o.End
	}
	if next != log.End || int64(len(objects)) != log.Objects {
		report(log.Manifest, fmt.Sprintf("has %d objects up to offset %d, and the metadata has %d up to %d",
			len(objects), next, log.Objects, log.End))
	}
	return objects, faults, nil
}

// unreadablePart returns the key of a manifest's first root or page that cannot be read.
func (c *checker) unreadablePart(ctx context.Context, log *model.RemoteLog) (last string) {
	for key, err := range c.reader.Keys(ctx, log) {
		if err != nil {
			return last
		}
		last = key
	}
	return log.Manifest
}

// readObjects downloads and verifies the objects, and records the damage of objects[i] in damage[i]. After a damaged
// object it resumes with the next object.
func (c *checker) readObjects(
	ctx context.Context, log *model.RemoteLog, objects []tier.Object, damage []string, progress *jobs.Tracker,
) error {
	for i := 0; i < len(objects); i++ { // i is the first object that has not been read to its end
		var failure error
		for batches, err := range c.reader.Batches(ctx, log, objects[i].Start) {
			failure = err
			for end := endOf(batches); i < len(objects)-1 && objects[i].End <= end; i++ {
				progress.Add(1)
			}
		}
		progress.Add(1)
		if !isDamage(failure) {
			return failure
		}
		// Find the failed object. It may come after objects[i], if compaction has removed the last offsets of the
		// objects before it.
		damaged, named := errors.AsType[*tier.DamagedError](failure)
		for ahead := i; ahead < len(objects); ahead++ {
			namedByError := named && objects[ahead].Key == damaged.Key
			failedProbe := !named && damage[ahead] != ""
			if namedByError || failedProbe {
				i = ahead
				break
			}
		}
		damage[i] = damageOf(failure)
	}
	return nil
}

// endOf returns the offset after the last batch, or 0 if there is no batch.
func endOf(batches []byte) (end model.Offset) {
	for {
		b, rest, err := record.Split(batches)
		if err != nil {
			return end
		}
		end = b.NextOffset()
		batches = rest
	}
}
