package point

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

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

// NewestKey returns the key of the object that points to a folder's newest restore point. No other object is ever
// overwritten.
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
