package tierpolicy

const (
	// aheadShare says that new records of at least 1/aheadShare of a full object are worth an object of their own. That
	// takes two requests, where a tail shares one with other partitions.
	aheadShare = 32
	// They must also be manifestShare times as large as the manifest that is written with them.
	manifestShare = 8
	// aheadBytesMax is the largest backlog for which a restore point waits.
	aheadBytesMax = 4 * commitBytes

	// A manifest's root has entries of about rootEntryBytes: one for each of up to rootObjectsMax objects, and one for
	// each page of pageObjects.
	rootEntryBytes = 170
	rootObjectsMax = 256
	pageObjects    = 128
)

// CopiesAhead reports whether a partition's waiting records are to be copied now, before the next restore point. Otherwise
// that point uploads the newBytes of them that the last point lacks, and they are uploaded again when they fill an object.
func CopiesAhead(s *Settings, l *Log, newBytes int64) bool {
	objects := l.Remote.Objects
	manifest := (min(objects, rootObjectsMax) + objects/pageObjects + 1) * rootEntryBytes
	worthIt := min(newBytes, l.WaitingBytes) >= max(s.ObjectBytes/aheadShare, manifest*manifestShare)
	return s.Copy && !s.Delayed && l.Stable > l.From() && worthIt && l.WaitingBytes <= aheadBytesMax
}
