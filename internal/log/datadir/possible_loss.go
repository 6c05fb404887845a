package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// PossibleLossFile, in the data directory, has the possible losses as JSON. An operator accepts them by removing it.
	PossibleLossFile     = "possible-loss"
	possibleLossBytesMax = 256 << 20
)

// PossibleLoss is a reason to think that only replicas lack acknowledged records, although their logs open (ADR 39).
//
// It is recorded before its evidence is changed, which may be before the node has the metadata. The replicas are listed later. If the
// process ends in between, the next one lists all that it has.
type PossibleLoss struct {
	// Reason is a sentence without its full stop.
	Reason   string        `json:"reason"`
	Found    time.Time     `json:"found"`
	Listed   bool          `json:"listed"`
	Replicas []OnlyReplica `json:"replicas"`
	Scope    LossScope     `json:"-"`

	known bool // this process has found it, or lists it
}

// LossScope says which only replicas a PossibleLoss is about. The zero value stands for all.
type LossScope struct {
	// LogDir limits it to those in the log directory with that path, and Missing to those that are in none; see Covers.
	LogDir  string
	Missing bool
	// Added limits it to those that were passed to AddReplica.
	Added bool
}

// OnlyReplica is a partition that no other node has. Its records from leader epoch Epoch on were written after the loss.
type OnlyReplica struct {
	Topic     string            `json:"topic"`
	TopicID   TopicID           `json:"topic_id"`
	Partition model.Partition   `json:"partition"`
	Epoch     model.LeaderEpoch `json:"leader_epoch"`
}

// TopicID is a model.TopicID that JSON has as text.
type TopicID model.TopicID

// MarshalText implements encoding.TextMarshaler.
func (id TopicID) MarshalText() ([]byte, error) { return []byte(model.TopicID(id).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *TopicID) UnmarshalText(text []byte) error {
	parsed, err := model.ParseUUID(string(text))
	*id = TopicID(parsed)
	return err
}

type replicaKey struct {
	topic     TopicID
	partition model.Partition
}

// PossibleLosses is the content of PossibleLossFile. It is safe for concurrent use.
type PossibleLosses struct {
	// Moved has the partitions that may have been in another log directory at the last crash. It is set before List is called.
	Moved map[model.TopicPartition]bool

	fs   vfs.FS
	path string

	mu     sync.Mutex // held while the file is written
	all    []PossibleLoss
	epochs map[replicaKey]model.LeaderEpoch // the greatest of each replica in all
}

// ReadPossibleLosses reads the file of a data directory. One that cannot be understood stands for a loss of all only replicas.
func ReadPossibleLosses(fsys vfs.FS, dataDir string) (*PossibleLosses, error) {
	l := &PossibleLosses{fs: fsys, path: filepath.Join(dataDir, PossibleLossFile), epochs: make(map[replicaKey]model.LeaderEpoch)}
	data, err := vfs.ReadFile(fsys, l.path, possibleLossBytesMax)
	if err != nil {
		return l, ignoreNotExist(err)
	}
	if json.Unmarshal(data, &l.all) != nil || len(l.all) == 0 {
		l.all = []PossibleLoss{{Reason: "A possible loss was recorded in a file that is now damaged", Found: time.Now()}}
	}
	for i := range l.all {
		l.all[i].known = !l.all[i].Listed
		l.indexLocked(l.all[i].Replicas...)
	}
	return l, nil
}

// Path returns the path of the file.
func (l *PossibleLosses) Path() string { return (&Directory{Path: l.path}).Absolute() }

// Add durably records a loss, unless this process has done so for the same reason.
func (l *PossibleLosses) Add(reason string, scope LossScope) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.all, func(p PossibleLoss) bool { return p.known && p.Reason == reason }) {
		return nil
	}
	return l.addLocked(reason, scope)
}

// AddReplica is Add for one replica. Thousands of them with the same reason share one write.
func (l *PossibleLosses) AddReplica(reason string, r OnlyReplica) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := len(l.all) - 1; last < 0 || l.all[last].Listed || l.all[last].Reason != reason {
		if err := l.addLocked(reason, LossScope{Added: true}); err != nil {
			return err
		}
	}
	loss := &l.all[len(l.all)-1]
	loss.Replicas = append(loss.Replicas, r)
	l.indexLocked(r)
	return nil
}

func (l *PossibleLosses) addLocked(reason string, scope LossScope) error {
	l.dropAcceptedLocked()
	next := append(slices.Clip(l.all), PossibleLoss{Reason: reason, Found: time.Now(), Scope: scope, known: true})
	if err := l.write(next); err != nil {
		return err
	}
	l.all = next
	return nil
}

// List gives the losses that are not listed yet the replicas that find returns, and drops those without any: other nodes have their
// records. After an error only the file is out of date.
func (l *PossibleLosses) List(find func(LossScope) []OnlyReplica) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(l.all, func(p PossibleLoss) bool { return !p.Listed }) || l.dropAcceptedLocked() {
		return nil
	}
	for i := range l.all {
		if loss := &l.all[i]; !loss.Listed && !loss.Scope.Added {
			loss.Replicas = find(loss.Scope)
			l.indexLocked(loss.Replicas...)
		}
		l.all[i].Listed = true
	}
	l.all = slices.DeleteFunc(l.all, func(p PossibleLoss) bool { return len(p.Replicas) == 0 })
	return l.write(l.all)
}

// Covers reports whether a loss is about an only replica, which is in the given log directories. One that has moved, or is missing and may
// come back, may have been in any.
func (l *PossibleLosses) Covers(scope LossScope, name model.TopicPartition, dirs []string) bool {
	return scope == LossScope{} || len(dirs) == 0 || l.Moved[name] || slices.Contains(dirs, scope.LogDir)
}

// EpochOf returns OnlyReplica.Epoch of a replica's latest loss, if it has one.
func (l *PossibleLosses) EpochOf(topic model.TopicID, partition model.Partition) (model.LeaderEpoch, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	epoch, ok := l.epochs[replicaKey{TopicID(topic), partition}]
	return epoch, ok
}

// Unaccepted returns the losses, unless an operator has removed the file.
func (l *PossibleLosses) Unaccepted() []PossibleLoss {
	l.mu.Lock()
	all := slices.Clone(l.all)
	l.mu.Unlock()
	if len(all) == 0 || l.isRemoved() { // without mu, since a disk may hang
		return nil
	}
	return all
}

func (l *PossibleLosses) isRemoved() bool {
	_, err := l.fs.Stat(l.path)
	return errors.Is(err, fs.ErrNotExist)
}

// dropAcceptedLocked forgets the losses if an operator has removed the file, so that the next write does not bring them back.
func (l *PossibleLosses) dropAcceptedLocked() (dropped bool) {
	if dropped = l.isRemoved(); dropped {
		l.all = nil
	}
	return dropped
}

func (l *PossibleLosses) indexLocked(replicas ...OnlyReplica) {
	for _, r := range replicas {
		key := replicaKey{r.TopicID, r.Partition}
		l.epochs[key] = max(l.epochs[key], r.Epoch)
	}
}

// write durably replaces the file, which exists only while there are losses.
func (l *PossibleLosses) write(all []PossibleLoss) error {
	data, err := json.MarshalIndent(all, "", " ")
	switch {
	case err != nil:
	case len(all) > 0:
		err = vfs.WriteFileAtomically(l.fs, l.path, append(data, '\n'))
	default:
		err = removeDurably(l.fs, l.path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", l.path, err)
	}
	return nil
}

// MarkOldCopy is MarkIncomplete for a directory that is known to be an old copy. Its only replicas have a possible loss then.
func (d *Directory) MarkOldCopy() error {
	if err := d.Losses.Add("The node was started on an old copy of its data directory", LossScope{}); err != nil {
		return err
	}
	return d.MarkIncomplete()
}
