package txnrecovery

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// OpenTransaction describes a producer's open records in one replica: transactional records that no marker follows. It
// contains the evidence for finding their transaction (owner.go). The field names are stored and sent as JSON.
type OpenTransaction struct {
	Producer model.ProducerID
	Epoch    model.ProducerEpoch // the producer epoch of the last open batch
	Offset   model.Offset        // the offset of the first open record
	// CoordinatorEpoch is the coordinator epoch of the producer's last marker in the replica, or -1 if there was none.
	CoordinatorEpoch int32

	// FirstEpoch, LeaderEpoch and FirstTime are the producer epoch, leader epoch and timestamp of the first open batch.
	// If that batch was deleted, they are Epoch, model.NoLeaderEpoch and model.NoTimestamp.
	FirstEpoch  model.ProducerEpoch
	LeaderEpoch model.LeaderEpoch
	FirstTime   model.Timestamp

	// LastTime is the timestamp of the last open batch. As with FirstTime, the client may have chosen any value.
	LastTime model.Timestamp
	// Written is the modification time of the replica's last non-empty segment, by the broker's clock.
	Written model.Timestamp
	// Before lists the producer's last markers below Offset, newest first. It is empty if ReadOpen has found none
	// within its scan limit.
	Before []LoggedMarker `json:",omitempty"`
}

// LoggedMarker is a transaction marker that Kafka has written to the log.
type LoggedMarker struct {
	Commit           bool
	Epoch            model.ProducerEpoch
	CoordinatorEpoch int32
	LeaderEpoch      model.LeaderEpoch
	Time             model.Timestamp // by the clock of the partition's leader
}

const (
	// shortScanBytes is how much of the log before an open transaction is scanned for its producer's markers. If there
	// is none, the scan is repeated with longScanBytes. So the cost of ReadOpen does not depend on the log's size.
	shortScanBytes = 1 << 20
	longScanBytes  = 16 << 20
	// markersKeptMax limits the length of OpenTransaction.Before.
	markersKeptMax = 4
)

// ReadOpen describes the open transactions of the replica in dir, oldest first. producers is the replica's producer
// state at the log end offset. If no producer has an open transaction, ReadOpen reads no file.
func ReadOpen(fsys vfs.FS, dir string, states []producers.State) ([]OpenTransaction, error) {
	var open []OpenTransaction
	for _, p := range states {
		if p.TxnStartOffset >= 0 {
			open = append(open, OpenTransaction{
				Producer: p.ProducerID, Epoch: p.ProducerEpoch, Offset: p.TxnStartOffset, CoordinatorEpoch: p.CoordinatorEpoch,
				FirstEpoch: p.ProducerEpoch, LeaderEpoch: model.NoLeaderEpoch, FirstTime: model.NoTimestamp, LastTime: p.LastTimestamp,
			})
		}
	}
	if len(open) == 0 {
		return nil, nil
	}
	slices.SortFunc(open, func(a, b OpenTransaction) int { return cmp.Compare(a.Offset, b.Offset) })
	files, err := listLog(fsys, dir)
	if err != nil || len(files) == 0 {
		return open, err
	}
	wanted := make([]*OpenTransaction, len(open))
	for i := range open {
		open[i].Written = files[len(files)-1].modified
		wanted[i] = &open[i]
	}
	for _, bytes := range []int64{shortScanBytes, longScanBytes} {
		err := scanPrecedingMarkers(files, wanted, bytes)
		if err != nil {
			return nil, fmt.Errorf("read the open transactions of %s: %w", dir, err)
		}
		wanted = slices.DeleteFunc(wanted, func(o *OpenTransaction) bool { return len(o.Before) > 0 || o.CoordinatorEpoch < 0 })
	}
	return open, nil
}

// logPosition is the location of a batch: an index into the list of segment files, and a byte position in that file.
type logPosition struct {
	file     int
	position int64
}

func (p logPosition) after(q logPosition) bool {
	return cmp.Or(cmp.Compare(p.file, q.file), cmp.Compare(p.position, q.position)) > 0
}

// scanPrecedingMarkers fills in each open transaction's earlier markers and the fields of its first batch. It reads the
// batch headers in about the given number of bytes before each transaction. open must be sorted by offset, so that one
// forward pass serves all transactions.
func scanPrecedingMarkers(files []logFile, open []*OpenTransaction, bytes int64) error {
	s := markerScan{files: files, markers: make(map[model.ProducerID][]LoggedMarker)}
	for _, o := range open {
		s.markers[o.Producer] = nil
	}
	for _, o := range open {
		from, err := positionBefore(files, o.Offset, bytes)
		if err != nil {
			return err
		}
		if from.after(s.at) {
			s.at = from
			for id := range s.markers {
				s.markers[id] = nil // the skipped batches may contain newer markers
			}
		}
		err = s.advanceTo(o)
		if err != nil {
			return err
		}
		o.Before = s.markers[o.Producer]
		delete(s.markers, o.Producer)
	}
	return nil
}

// positionBefore returns the position of a batch that lies about the given number of bytes before an offset, or the
// start of the log.
func positionBefore(files []logFile, offset model.Offset, bytes int64) (p logPosition, err error) {
	p.file = max(sort.Search(len(files), func(i int) bool { return files[i].base > offset })-1, 0)
	p.position, err = files[p.file].searchIndex(func(x segment.OffsetIndex) (int64, error) { return x.Lookup(max(offset, x.Base)) })
	if err != nil {
		return p, err
	}
	for p.position -= bytes; p.position < 0 && p.file > 0; p.file-- {
		p.position += files[p.file-1].size
	}
	// Round down to an entry of the offset index, where a batch is known to begin.
	p.position, err = files[p.file].searchIndex(func(x segment.OffsetIndex) (int64, error) {
		below, err := x.CountBelow(max(p.position, 0))
		if err != nil || below == 0 {
			return 0, err
		}
		var entry [segment.OffsetEntrySize]byte
		_, err = x.File.ReadAt(entry[:], int64(below-1)*segment.OffsetEntrySize)
		return segment.DecodeOffsetEntry(entry[:], x.Base).Position, err
	})
	return p, err
}

// markerScan is a forward scan of a log that collects the markers of selected producers.
type markerScan struct {
	files []logFile
	at    logPosition // where the scan continues
	// markers has an entry for each producer whose open transaction the scan has not reached yet: the producer's latest
	// markers so far, newest first.
	markers map[model.ProducerID][]LoggedMarker
}

// advanceTo scans up to the first batch of o, and stores that batch's epochs and timestamp in o.
func (s *markerScan) advanceTo(o *OpenTransaction) error {
	for ; s.at.file < len(s.files); s.at = (logPosition{file: s.at.file + 1}) {
		arrived := false
		err := s.files[s.at.file].read(func(l segment.Log) error {
			var failed error
			err := l.Headers(s.at.position, func(b record.Batch, at segment.Span) bool {
				s.at.position = at.Position
				arrived = b.LastOffset() >= o.Offset
				_, tracked := s.markers[b.ProducerID()]
				switch {
				case arrived && b.BaseOffset() <= o.Offset && b.ProducerID() == o.Producer:
					o.FirstEpoch = b.ProducerEpoch()
					o.LeaderEpoch = b.LeaderEpoch()
					o.FirstTime = b.MaxTimestamp()
				case !arrived && tracked && b.Attributes().Control():
					failed = s.addMarker(l, at)
				}
				return !arrived && failed == nil
			})
			return cmp.Or(err, failed)
		})
		if err != nil || arrived {
			return err
		}
	}
	return nil
}

// addMarker reads the control batch at the given span, and records it as its producer's newest marker.
func (s *markerScan) addMarker(l segment.Log, at segment.Span) error {
	batch, err := l.ReadVerified(make([]byte, record.HeaderSize), at.Position)
	if err != nil {
		return err
	}
	m, ok, err := record.Batch(batch).Marker()
	if ok {
		newest := LoggedMarker{m.Type == record.ControlCommit, m.ProducerEpoch, m.CoordinatorEpoch, m.LeaderEpoch, m.Timestamp}
		older := s.markers[m.ProducerID]
		s.markers[m.ProducerID] = append([]LoggedMarker{newest}, older[:min(len(older), markersKeptMax-1)]...)
	}
	return err
}
