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

// Name is the key of a restore point or a tail object, and what it says.
type Name struct {
	Key    string
	Folder string
	// Generation is that of meta.Bucket in the round's image. At most one point of a generation is committed.
	Generation int64
	// Time is when the cut began. A point has all that was acknowledged before.
	Time model.Timestamp
}

// PointsPrefix returns the prefix of the keys of a folder's points.
func PointsPrefix(folder string) string { return folder + pointsKind }

// TailsPrefix returns the prefix of the keys of a folder's tail objects.
func TailsPrefix(folder string) string { return folder + tailsKind }

// NewestKey returns the key of the object that names a folder's newest point. It is the only one that is overwritten.
func NewestKey(folder string) string { return folder + "/newest" }

// NewName returns a name for a point that no other has.
func NewName(folder string, generation int64, at model.Timestamp) Name {
	n := Name{Folder: folder, Generation: generation, Time: at}
	n.Key = n.randomKey(pointsKind)
	return n
}

// NewTailKey returns a key that no other has, for a tail object of the round that is to write the named point.
func (n Name) NewTailKey() string { return n.randomKey(tailsKind) }

func (n Name) randomKey(kind string) string {
	random := model.NewUUID()
	return fmt.Sprintf(keyFormat, n.Folder, kind, n.Generation, n.Time, random[8:])
}

// ParseKey parses the key of a point or a tail object. It refuses any other spelling than this package's.
func ParseKey(key string) (Name, bool) {
	folder, rest, _ := strings.Cut(key, "/")
	kind, last, _ := strings.Cut(rest, "/")
	kind = "/" + kind + "/"
	parts := strings.Split(last, "-")
	if len(parts) != 3 || kind != pointsKind && kind != tailsKind {
		return Name{}, false
	}
	// A number that does not parse is spelled differently below.
	generation, _ := strconv.ParseInt(parts[0], 10, 64)
	at, _ := strconv.ParseInt(parts[1], 10, 64)
	random, _ := strconv.ParseUint(parts[2], 16, 64)
	if key != fmt.Sprintf(keyFormat, folder, kind, generation, at, random) {
		return Name{}, false
	}
	return Name{Key: key, Folder: folder, Generation: generation, Time: model.Timestamp(at)}, true
}
