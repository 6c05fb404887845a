package tier

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Name is what the key of an object says about its origin. The sweep decides by it whether the object could still be
// committed.
//
//	<bucket>/logs/<topic id>/<partition>/<generation>-<leader epoch>-<index>-<lineage><random>.<kind>
type Name struct {
	Bucket      string // the cluster's folder
	Topic       model.TopicID
	Partition   model.Partition
	Generation  int64             // of the RemoteLog that the object is to be committed with
	LeaderEpoch model.LeaderEpoch // the uploader's
	Index       uint64            // of the uploader's metadata image
}

// The kinds of objects, which end their keys.
const (
	kindData = "data"
	kindPage = "page"
	kindRoot = "root"
)

// randomDigits is the length of a key's lineage, and of its random part.
const randomDigits = 16

func randomHex() string {
	var b [randomDigits / 2]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// newKey returns a key that was never used.
func (n Name) newKey(lineage, kind string) string {
	return fmt.Sprintf("%s/logs/%s/%d/%d-%d-%d-%s%s.%s",
		n.Bucket, n.Topic, n.Partition, n.Generation, n.LeaderEpoch, n.Index, lineage, randomHex(), kind)
}

// ParseKey returns the Name in the key of a data object or manifest. It returns false for all other keys.
func ParseKey(key string) (Name, bool) {
	path := strings.Split(key, "/")
	if len(path) != 5 || path[0] == "" || path[1] != "logs" {
		return Name{}, false
	}
	base, kind, _ := strings.Cut(path[4], ".")
	fields := strings.Split(base, "-")
	if len(fields) != 4 || fields[3] == "" || kind != kindData && kind != kindPage && kind != kindRoot {
		return Name{}, false
	}
	topic, err := model.ParseUUID(path[2])
	valid := err == nil
	number := func(s string, bits int) uint64 {
		n, err := strconv.ParseUint(s, 10, bits)
		valid = valid && err == nil
		return n
	}
	name := Name{
		Bucket: path[0], Topic: topic, Partition: model.Partition(number(path[3], 31)),
		Generation: int64(number(fields[0], 63)), LeaderEpoch: model.LeaderEpoch(number(fields[1], 31)), Index: number(fields[2], 64),
	}
	if !valid {
		return Name{}, false
	}
	return name, true
}

// lineage identifies the manifests of a partition that were made from each other by appending and dropping. They agree
// on the records at every offset that they share, so a block that was found through one is valid for all.
type lineage struct{ folder, id string }

// lineageOf returns the lineage in a manifest's key. A key without one is a lineage of its own.
func lineageOf(key string) lineage {
	slash, dash := strings.LastIndexByte(key, '/'), strings.LastIndexByte(key, '-')
	if slash < 0 || dash < slash || len(key)-dash <= 2*randomDigits {
		return lineage{folder: key}
	}
	return lineage{key[:slash], key[dash+1:][:randomDigits]}
}
