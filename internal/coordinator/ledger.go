package coordinator

import (
	"encoding/binary"
	"hash/maphash"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// ownerHeader is the record header with the owner, in four bytes. Records of owner 0 have none. Readers that do not
// know it ignore it.
const ownerHeader = "u"

// UsualWeight is how many bytes of memory a byte of a record stands for, with room for the garbage collector.
const UsualWeight = 2

// recordMemoryBytes estimates the memory for a record besides its content: the maps and structs that hold it.
const recordMemoryBytes = 512

// Ledger counts a shard's memory in its node's Budget. A machine's state is the last record of each key, so the ledger
// counts those, each for the user who wrote the key first. That user is stored with the record, and a new leader
// arrives at the same figures. Loading is never refused.
//
// The shard's lock guards it. A nil Ledger counts nothing and admits everything.
type Ledger struct {
	budget  *Budget
	weight  func(Record) int
	seed    maphash.Seed
	entries map[uint64]entry // by the hash of the key
	// pending has the records of open transactions, which count in addition until they end.
	pending map[model.ProducerID][]posting
	// allowances are the machine's, and allowed is the sum of those of all shards.
	allowances []*Allowance
	allowed    *atomic.Int64

	// These belong to the event that is running.
	user     *model.Principal
	postings []posting // of the records that are being appended
	header   [1]record.Header
	encoded  [4]byte
}

type entry struct {
	owner owner
	bytes int64
}

// posting is the entry that a key has after a record.
type posting struct {
	key uint64
	entry
	changes bool // it differs from the entry before
}

// Reserving is a Machine that keeps more in memory than its records, or needs to know whose they are.
type Reserving interface {
	// UseLedger is called before the first record is replayed.
	UseLedger(*Ledger)
}

func newLedger(b *Budget, weight func(Record) int, allowed *atomic.Int64) *Ledger {
	if b == nil {
		return nil
	}
	return &Ledger{
		budget: b, weight: weight, seed: maphash.MakeSeed(), allowed: allowed,
		entries: make(map[uint64]entry), pending: make(map[model.ProducerID][]posting),
	}
}

// Owner stands for a user for whom a Ledger counts. It is the same on all nodes.
type Owner = owner

// OwnerOf returns whom the record with a key counts for, or would if the running event wrote it. Replay may ask it
// for its record.
func (l *Ledger) OwnerOf(key []byte) Owner {
	if l == nil {
		return 0
	}
	if stored, known := l.entries[maphash.Bytes(l.seed, key)]; known {
		return stored.owner
	}
	return ownerOf(l.user)
}

// Admits reports whether the running event may raise what Reserve has counted for a key to bytes.
func (l *Ledger) Admits(key []byte, bytes int64, a Admission) bool {
	if l == nil {
		return true
	}
	p, more := l.reservation(key, bytes)
	return more <= 0 || l.budget.admits(p.owner, more, a, l.user)
}

// Reserve counts memory in addition to the record with a key, in place of what was reserved for that key before.
func (l *Ledger) Reserve(key []byte, bytes int64) {
	if l == nil {
		return
	}
	if p, _ := l.reservation(key, bytes); p.changes {
		l.set(p)
	}
}

// reservation is post for reserved memory. That counts for the record's owner, since loading and timers act for no user.
func (l *Ledger) reservation(key []byte, bytes int64) (p posting, more int64) {
	hash := maphash.Bytes(l.seed, key)
	p, more = l.post(^hash, bytes)
	if stored, known := l.entries[hash]; known {
		p.owner = stored.owner
	}
	return p, more
}

// actFor sets the user of the running event.
func (l *Ledger) actFor(user *model.Principal) {
	if l != nil {
		l.user = user
	}
}

// post returns the posting that gives a key a size, and by how much that grows.
func (l *Ledger) post(key uint64, bytes int64) (p posting, more int64) {
	was, known := l.entries[key]
	if !known && bytes > 0 {
		was.owner = ownerOf(l.user)
	}
	return posting{key, entry{was.owner, bytes}, bytes != was.bytes}, bytes - was.bytes
}

// bytesOf estimates the memory that a machine needs for a record.
func (l *Ledger) bytesOf(r Record) int64 {
	weight := UsualWeight
	if l.weight != nil {
		weight = l.weight(r)
	}
	if r.Value == nil || weight == 0 {
		return 0
	}
	return int64(recordMemoryBytes + UsualWeight*len(r.Key) + weight*len(r.Value))
}

// prepare computes the postings of an outcome's records. It returns ErrFull if they are refused.
func (l *Ledger) prepare(o *Outcome, a Admission) error {
	if l == nil || len(o.Records) == 0 {
		return nil
	}
	const keptMax = 1 << 12
	l.postings = l.postings[:0]
	if cap(l.postings) > max(keptMax, 2*len(o.Records)) {
		l.postings = nil
	}
	var (
		total int64
		payer owner
	)
	for _, r := range o.Records {
		p, more := l.post(maphash.Bytes(l.seed, r.Key), l.bytesOf(r))
		if o.Transaction != nil {
			more = p.bytes
		}
		if more > 0 {
			payer = p.owner
		}
		l.postings, total = append(l.postings, p), total+more
	}
	if total > 0 && a != Always && !l.budget.admits(payer, total, a, l.user) {
		return ErrFull
	}
	return nil
}

// headers returns the headers of the i-th prepared record. They are valid until the next call.
func (l *Ledger) headers(i int) []record.Header {
	if l == nil || l.postings[i].owner == 0 || l.postings[i].bytes == 0 {
		return nil
	}
	l.header[0] = record.Header{Key: ownerHeader, Value: binary.BigEndian.AppendUint32(l.encoded[:0], uint32(l.postings[i].owner))}
	return l.header[:]
}

// appended counts the prepared records in [from, to), which are now in the log.
func (l *Ledger) appended(from, to int, transaction *Producer) {
	if l == nil {
		return
	}
	changed := from > 0 // after a change, a key that occurs twice may differ from what prepare has seen
	for _, p := range l.postings[from:to] {
		if transaction != nil {
			l.hold(transaction.ID, p)
		} else if changed = changed || p.changes; changed {
			l.set(p)
		}
	}
}

// loaded counts a record that was read from a batch of the log.
func (l *Ledger) loaded(b record.Batch, r record.Record) {
	if l == nil {
		return
	}
	p := posting{key: maphash.Bytes(l.seed, r.Key), bytes: l.bytesOf(Record{Key: r.Key, Value: r.Value})}
	for _, h := range r.Headers {
		if h.Key == ownerHeader && len(h.Value) == len(l.encoded) {
			p.owner = owner(binary.BigEndian.Uint32(h.Value))
		}
	}
	if b.Attributes().Transactional() {
		l.hold(b.ProducerID(), p)
	} else {
		l.set(p)
	}
}

func (l *Ledger) set(p posting) {
	was := l.entries[p.key]
	if p.bytes == 0 {
		delete(l.entries, p.key)
	} else {
		l.entries[p.key] = p.entry
	}
	if was != p.entry {
		l.budget.add(was.owner, -was.bytes)
		l.budget.add(p.owner, p.bytes)
	}
}

func (l *Ledger) hold(producer model.ProducerID, p posting) {
	l.pending[producer] = append(l.pending[producer], p)
	l.budget.add(p.owner, p.bytes)
}

// end applies or drops the records of a producer's transaction.
func (l *Ledger) end(producer model.ProducerID, commit bool) {
	if l == nil {
		return
	}
	for _, p := range l.pending[producer] {
		l.budget.add(p.owner, -p.bytes)
		if commit {
			l.set(p)
		}
	}
	delete(l.pending, producer)
}

// release gives everything back, when the machine is discarded.
func (l *Ledger) release() {
	if l == nil {
		return
	}
	for producer := range l.pending {
		l.end(producer, false)
	}
	for _, a := range l.allowances {
		a.Set(0)
	}
	held := make(map[owner]int64)
	for _, e := range l.entries {
		held[e.owner] += e.bytes
	}
	for o, bytes := range held {
		l.budget.add(o, -bytes)
	}
	l.entries = make(map[uint64]entry)
}
