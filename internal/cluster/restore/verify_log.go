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

// probesMax is how many objects are looked for at a time.
const probesMax = 32

// fault is something wrong with an object.
type fault struct {
	key, problem string
	// end is the offset from which on the log does not depend on the object.
	end model.Offset
}

// checker compares objects with what is recorded of them. It never lists, since a listing may be out of date.
type checker struct {
	storeOf func(key string) objstore.Store
	reader  *tier.Bucket
	readAll bool
	probes  chan struct{} // a semaphore
}

func newChecker(storeOf func(string) objstore.Store, readAll bool) checker {
	return checker{storeOf: storeOf, reader: logReader(storeOf), readAll: readAll, probes: make(chan struct{}, probesMax)}
}

// damageOf says what is wrong with an object, or returns "" if the error says nothing about it, as when the store is down.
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

// probe reads the last byte of each of some objects, and returns what is wrong with each, or "".
func (c *checker) probe(ctx context.Context, objects []tier.Object, shown *jobs.Tracker) ([]string, error) {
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
				shown.Add(1)
			}
			return err
		})
	}
	return damage, group.Wait()
}

// checkLog checks a remote log's manifest, and its objects that end after an offset.
func (c *checker) checkLog(ctx context.Context, log *model.RemoteLog, from model.Offset, shown *jobs.Tracker) ([]fault, error) {
	objects, faults, err := c.listObjects(ctx, log)
	if err != nil {
		return nil, err
	}
	objects = slices.DeleteFunc(objects, func(o tier.Object) bool { return o.End <= from })
	damage, err := c.probe(ctx, objects, shown)
	if err == nil && c.readAll && len(faults) == 0 {
		err = c.readObjects(ctx, log, objects, damage, shown)
	}
	for i, o := range objects {
		if damage[i] != "" {
			faults = append(faults, fault{o.Key, fmt.Sprintf("object %s, with offsets %d to %d, %s", o.Key, o.Start, o.End-1, damage[i]), o.End})
		}
	}
	return faults, err
}

// listObjects reads a manifest, as far as that is possible, and checks it against the metadata.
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
		objects, next = append(objects, o), o.End
	}
	if next != log.End || int64(len(objects)) != log.Objects {
		report(log.Manifest, fmt.Sprintf("has %d objects up to offset %d, and the metadata has %d up to %d",
			len(objects), next, log.Objects, log.End))
	}
	return objects, faults, nil
}

// unreadablePart returns the key of the root or the page at which reading a manifest ends.
func (c *checker) unreadablePart(ctx context.Context, log *model.RemoteLog) (last string) {
	for key, err := range c.reader.Keys(ctx, log) {
		if err != nil {
			return last
		}
		last = key
	}
	return log.Manifest
}

// readObjects downloads the objects that are there, and adds what is wrong with them to damage.
func (c *checker) readObjects(ctx context.Context, log *model.RemoteLog, objects []tier.Object, damage []string, shown *jobs.Tracker) error {
	for i := 0; i < len(objects); i++ { // i is the first object that has not been read to its end
		var failure error
		for batches, err := range c.reader.Batches(ctx, log, objects[i].Start) {
			failure = err
			for end := endOf(batches); i < len(objects)-1 && objects[i].End <= end; i++ {
				shown.Add(1)
			}
		}
		shown.Add(1)
		if !isDamage(failure) {
			return failure
		}
		// Compaction may have removed the last offsets of the objects before the one that has failed.
		damaged, named := errors.AsType[*tier.DamagedError](failure)
		for ahead := i; ahead < len(objects); ahead++ {
			if named && objects[ahead].Key == damaged.Key || !named && damage[ahead] != "" {
				i = ahead
				break
			}
		}
		damage[i] = damageOf(failure)
	}
	return nil
}

// endOf returns the offset after the last of some batches, or 0.
func endOf(batches []byte) (end model.Offset) {
	for {
		b, rest, err := record.Split(batches)
		if err != nil {
			return end
		}
		end, batches = b.NextOffset(), rest
	}
}
