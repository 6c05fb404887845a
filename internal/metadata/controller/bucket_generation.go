package controller

import "github.com/chronik/chronik/internal/metadata/meta"

// SkipBucketGenerations raises the generation of the image's Bucket to To, unless it is that high already. A cluster
// uses it to pass the generations that a copy of its disks has used in the same folder.
type SkipBucketGenerations struct{ To int64 }

// Name implements Command.
func (SkipBucketGenerations) Name() string { return "SkipBucketGenerations" }

// Decide implements Command.
func (c SkipBucketGenerations) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	next := image.Bucket
	if next.ID == "" || c.To <= next.Generation {
		return nil, RemoteLogsChanged{}, nil
	}
	next.Generation = c.To
	return []meta.Record{&meta.BucketRecord{Bucket: next}}, RemoteLogsChanged{}, nil
}
