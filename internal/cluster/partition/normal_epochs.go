package partition

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// normalFile has the normal epoch of every replica on this node: the last leader epoch in which the replica durably had
// all that the leader had when elected. Elections rank replicas by it (docs/internals/replication.md). It is text:
//
//	0                                  version
//	2                                  number of entries
//	2Vq0Hc5VQWu9sT2mM0qJ3w 0 17        topic id, partition, normal epoch
//	2Vq0Hc5VQWu9sT2mM0qJ3w 1 4
//	7d1f00aa                           CRC-32C of all before, in hexadecimal
//
// It uses topic ids, so a topic that is deleted and created again begins without one. The file is
// replaced as a whole, for all partitions that wait: when a node dies, thousands of others become
// normal in a new epoch at once.
const normalFile = "normal-epoch-checkpoint"

const normalBytesMax = 256 << 20

// errPointsDamaged reports that normalFile or replicaStateFile cannot be understood.
var errPointsDamaged = errors.New("it is damaged")

// id identifies a partition by its topic's id.
type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// normalEpochs stores the normal epochs, and writes their file in the background.
type normalEpochs struct {
	*host
	waiting      *workQueue[normalWaiter]
	replicaState replicaPoints

	write sync.Mutex // held while the file is written; before mu
	mu    struct {
		sync.Mutex
		epochs map[partitionID]replicaPoint // including those that are being saved
		// dropped is set while the file may have entries that drop has removed.
		dropped bool
	}
}

type normalWaiter struct {
	partition *Partition
	epoch     model.LeaderEpoch
}

func newNormalEpochs(h *host) *normalEpochs {
	n := &normalEpochs{host: h, waiting: newWorkQueue[normalWaiter]()}
	n.replicaState.wake = make(chan struct{}, 1)
	n.mu.epochs = make(map[partitionID]replicaPoint)
	return n
}

func (p *Partition) id() partitionID { return partitionID{p.topic, p.name.Partition} }

// readPoints reads normalFile, or with offsets replicaStateFile.
func readPoints(fsys vfs.FS, path string, offsets bool) (map[partitionID]replicaPoint, error) {
	data, err := vfs.ReadFile(fsys, path, normalBytesMax)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	points, err := parsePoints(data, offsets)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, errPointsDamaged, err)
	}
	return points, nil
}

// set gives the epochs that were read. It is called first.
func (n *normalEpochs) set(points map[partitionID]replicaPoint) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for key, point := range points {
		n.mu.epochs[key] = replicaPoint{normal: point.normal}
	}
}

// points returns a copy of the epochs. They are all durable while the caller holds write.
func (n *normalEpochs) points() map[partitionID]replicaPoint {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.mu.epochs)
}

// rewrite writes the file as it should be.
func (n *normalEpochs) rewrite() error {
	_, err := n.saveWaiting(nil)
	return err
}

// of returns the durable normal epoch of a partition.
func (n *normalEpochs) of(key partitionID) model.LeaderEpoch {
	n.mu.Lock()
	defer n.mu.Unlock()
	if point, ok := n.mu.epochs[key]; ok {
		return point.normal
	}
	return model.NoLeaderEpoch
}

// has reports whether a partition has a normal epoch.
func (n *normalEpochs) has(key partitionID) bool { return n.of(key) != model.NoLeaderEpoch }

// save queues an epoch to be written. The partition's normalSaved is called once it is durable.
func (n *normalEpochs) save(p *Partition, epoch model.LeaderEpoch) {
	n.waiting.add(normalWaiter{p, epoch})
}

// drop removes a deleted partition. The file follows when it is written next.
func (n *normalEpochs) drop(key partitionID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.mu.epochs, key)
	n.mu.dropped = true
}

// dropUnless drops the epochs of partitions that are neither wanted nor have a directory. A restart brings dropped ones back.
func (n *normalEpochs) dropUnless(wanted func(partitionID) bool, held func() map[partitionID]bool) {
	held = sync.OnceValue(held)
	for id := range n.points() {
		if !wanted(id) && !held()[id] {
			n.drop(id)
		}
	}
}

// saveDrops writes the file if it has entries that were dropped.
func (n *normalEpochs) saveDrops() {
	n.mu.Lock()
	dropped := n.mu.dropped
	n.mu.Unlock()
	if dropped {
		_ = n.rewrite() // a failure fences the disk, which stops the node
	}
}

// forget durably removes the epoch of a partition that has no directory, and so has lost the records that the epoch
// vouches for. It is first removed from the replica state, which must never be ahead of this file.
func (n *normalEpochs) forget(key partitionID) error {
	n.write.Lock()
	defer n.write.Unlock()
	if err := n.forgetReplicaState(key); err != nil {
		return err
	}
	n.mu.Lock()
	_, known := n.mu.epochs[key]
	if !known {
		n.mu.Unlock()
		return nil
	}
	delete(n.mu.epochs, key)
	data := formatPoints(n.mu.epochs, false)
	n.mu.Unlock()
	return n.options.Disk.WriteFile(normalFile, data)
}

// pausePerEntry is the pause after the file was written, for each of its entries. When a node
// takes a large topic, thousands of partitions become normal one after the other, and the file
// would be written as often. With 10,000 entries that takes some 8 ms of CPU time.
const pausePerEntry = 3 * time.Microsecond

// run saves until ctx ends, and has the replica state follow.
func (n *normalEpochs) run(ctx context.Context) {
	for waiting := range n.waiting.batches(ctx) {
		entries, err := n.saveWaiting(waiting)
		if err != nil {
			return // the disk is fenced, which stops the node
		}
		signal(n.replicaState.wake)
		_ = retry.Sleep(ctx, time.Duration(entries)*pausePerEntry)
	}
}

// saveWaiting writes the file, and returns how many entries it has.
func (n *normalEpochs) saveWaiting(waiting []normalWaiter) (entries int, err error) {
	n.write.Lock()
	n.mu.Lock()
	for _, w := range waiting {
		if w.partition.detached.Load() {
			continue // drop or forget may have run, and the epoch would vouch for a log that is gone
		}
		key := w.partition.id()
		n.mu.epochs[key] = replicaPoint{normal: max(n.mu.epochs[key].normal, w.epoch)}
	}
	data := formatPoints(n.mu.epochs, false)
	entries = len(n.mu.epochs)
	n.mu.dropped = false
	n.mu.Unlock()
	err = n.options.Disk.WriteFile(normalFile, data)
	n.write.Unlock()
	if err != nil {
		return entries, err
	}
	for _, w := range waiting {
		if !w.partition.detached.Load() {
			w.partition.normalSaved(w.epoch)
		}
	}
	return entries, nil
}

func formatPoints(epochs map[partitionID]replicaPoint, offsets bool) []byte {
	keys := slices.SortedFunc(maps.Keys(epochs), func(a, b partitionID) int {
		return cmp.Or(bytes.Compare(a.topic[:], b.topic[:]), cmp.Compare(a.partition, b.partition))
	})
	const entryBytes = 48
	entries, count := make([]byte, 0, entryBytes*len(keys)), 0
	var topic model.TopicID
	var text string
	add := func(key partitionID, epoch model.LeaderEpoch) {
		entries = append(append(entries, text...), ' ')
		entries = append(strconv.AppendInt(entries, int64(key.partition), 10), ' ')
		entries = strconv.AppendInt(entries, int64(epoch), 10)
		if offsets {
			entries = strconv.AppendInt(append(entries, ' '), int64(epochs[key].committed), 10)
		}
		entries, count = append(entries, '\n'), count+1
	}
	for _, key := range keys {
		if text == "" || key.topic != topic {
			topic, text = key.topic, key.topic.String()
		}
		if point := epochs[key]; offsets && point.hasLastEpoch && point.lastEpoch >= 0 {
			add(key, point.lastEpoch)
		}
		add(key, epochs[key].normal)
	}
	b := append(fmt.Appendf(nil, "0\n%d\n", count), entries...)
	return fmt.Appendf(b, "%08x\n", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

func parsePoints(data []byte, offsets bool) (map[partitionID]replicaPoint, error) {
	body, sum, ok := cutLastLine(data)
	if !ok || sum != fmt.Sprintf("%08x", crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))) {
		return nil, errors.New("its checksum does not match")
	}
	lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
	count := 0
	if _, err := fmt.Sscanf(lines[0], "%d", &count); err != nil || count != 0 {
		return nil, fmt.Errorf("version %q is not known", lines[0])
	}
	if len(lines) < 2 {
		return nil, errors.New("it has no number of entries")
	}
	if _, err := fmt.Sscanf(lines[1], "%d", &count); err != nil || count != len(lines)-2 {
		return nil, fmt.Errorf("it has %d entries and says %q", len(lines)-2, lines[1])
	}
	epochs := make(map[partitionID]replicaPoint, count)
	for _, line := range lines[2:] {
		var id string
		var partition, epoch int32
		var committed int64
		fields := []any{&id, &partition, &epoch}
		if offsets {
			fields = append(fields, &committed)
		}
		if _, err := fmt.Sscanln(line, fields...); err != nil {
			return nil, fmt.Errorf("entry %q: %w", line, err)
		}
		topic, err := model.ParseUUID(id)
		if err != nil || partition < 0 || epoch < 0 {
			return nil, fmt.Errorf("entry %q", line)
		}
		key := partitionID{topic, model.Partition(partition)}
		before, isSecond := epochs[key] // see replicaStateFile
		epochs[key] = replicaPoint{model.LeaderEpoch(epoch), model.Offset(committed), before.normal, isSecond}
	}
	return epochs, nil
}

// cutLastLine removes the last line, without its end.
func cutLastLine(data []byte) (body []byte, last string, ok bool) {
	whole, ok := bytes.CutSuffix(data, []byte("\n"))
	if !ok {
		return nil, "", false
	}
	at := bytes.LastIndexByte(whole, '\n')
	if at < 0 {
		return nil, "", false
	}
	return data[:at+1], string(whole[at+1:]), true
}
