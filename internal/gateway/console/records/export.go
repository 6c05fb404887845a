package records

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/schema"
)

const (
	// exportBatchBytesMax bounds a decompressed batch. It is above the default of socket.request.max.bytes.
	exportBatchBytesMax = 128 << 20
	// exportHeadersMax bounds a record's first line. An empty header has two bytes in a batch, and takes about a hundred here.
	exportHeadersMax = 10_000
	// exportCopies is how often a decoded value is in memory until its line is sent.
	exportCopies = 6
	// placesMax keeps the URL of an export short.
	placesMax = 100
	// pieceBytes bounds a line, so that a large record is not held in memory a second time.
	pieceBytes = 256 << 10
	// gapMax is how many unwanted offsets are read rather than starting another fetch.
	gapMax = 100
)

// piece is one line of an export. The first piece of a record has Head. Data continues the record's bytes: its key, its
// value, and the key and value of each header.
type piece struct {
	Head *head  `json:"head,omitempty"`
	Data []byte `json:"data"`
}

type head struct {
	place
	Timestamp int64 `json:"timestamp"`
	Sizes     []int `json:"sizes"` // of the parts in Data; -1 is null
	readings        // only with decode=1
}

// export sends the whole records at the query's places, such as "0-17,2-5", whether they are committed or not. It omits
// those that do not exist.
func (s *service) export(ctx context.Context, c endpoint.Call, send func(any) error) error {
	wanted, err := parsePlaces(c.Query.Get("places"))
	if err != nil {
		return err
	}
	free := s.exports.Take(ctx, c.User(), readWaitMax)
	if free == nil {
		return endpoint.Errorf(http.StatusTooManyRequests,
			"A node runs %d exports and downloads at once, and %d of one user. Try again when one has ended.", exportsMax, exportsPerUserMax)
	}
	defer free()
	open := s.open
	if c.Query.Get("decode") == "1" {
		open = s.openDecoding
	}
	from, err := open(ctx, c)
	if err != nil {
		return err
	}
	from.Uncommitted, from.PartitionBytes, from.BatchBytesMax = true, smallFetchBytes, exportBatchBytesMax
	if from.decoder != nil {
		from.decoder.copies = exportCopies
	}
	from.Hurry(hurriedBytes)
	err = from.readPlaces(ctx, wanted, func(r *kgo.Record) error { return from.sendWhole(r, send) })
	if err == nil && from.oversized > 0 {
		return endpoint.Invalid("A record is in a batch of more than %d MiB. Read it with chronik topic consume.", exportBatchBytesMax>>20)
	}
	return err
}

// parsePlaces returns the offsets of each partition.
func parsePlaces(text string) (map[int32][]int64, error) {
	wanted := map[int32][]int64{}
	for i, one := range strings.Split(text, ",") {
		var p place
		if _, err := fmt.Sscanf(one, "%d-%d", &p.Partition, &p.Offset); err != nil || i == placesMax {
			return nil, endpoint.Invalid(`"places" must list 1 to %d records by partition and offset, such as 0-17,2-5.`, placesMax)
		}
		wanted[p.Partition] = append(wanted[p.Partition], p.Offset)
	}
	return wanted, nil
}

// readPlaces visits the records at some offsets of each partition.
func (s *source) readPlaces(ctx context.Context, wanted map[int32][]int64, visit func(*kgo.Record) error) error {
	passes, err := s.passesOver(wanted)
	visitor := scan.Visitor{Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
		if !slices.Contains(wanted[r.Partition], r.Offset) {
			return nil
		}
		return visit(r)
	}}
	for i := 0; i < len(passes) && err == nil; i++ {
		err = s.read(ctx, passes[i], visitor)
	}
	return err
}

// passesOver returns ranges that cover those of the offsets that the logs have. A pass has at most one range a partition.
func (s *source) passesOver(wanted map[int32][]int64) (passes [][]scan.Range, _ error) {
	for _, l := range s.logs {
		if l.unavailable && len(wanted[l.partition]) > 0 {
			return nil, endpoint.Unavailable("Partition %d has no leader that answers.", l.partition)
		}
		var runs []scan.Range
		for _, offset := range slices.Sorted(slices.Values(wanted[l.partition])) {
			switch last := len(runs) - 1; {
			case offset < l.start || offset >= l.end+l.withheld:
			case last >= 0 && offset-runs[last].To <= gapMax:
				runs[last].To = offset + 1
			default:
				runs = append(runs, s.rangeOf(l.partition, offset, offset+1))
			}
		}
		for i, r := range runs {
			if i == len(passes) {
				passes = append(passes, nil)
			}
			passes[i] = append(passes[i], r)
		}
	}
	return passes, nil
}

// sendWhole sends a record in pieces.
func (s *source) sendWhole(r *kgo.Record, send func(any) error) error {
	if len(r.Headers) > exportHeadersMax {
		return endpoint.Invalid("Record %d-%d has more than %d headers. Read it with chronik topic consume.",
			r.Partition, r.Offset, exportHeadersMax)
	}
	parts := [][]byte{r.Key, r.Value}
	for _, h := range r.Headers {
		parts = append(parts, []byte(h.Key), h.Value)
	}
	line := piece{Head: &head{place: place{r.Partition, r.Offset}, Timestamp: r.Timestamp.UnixMilli()}}
	line.Head.readings = s.decoder.read(r, schema.JSONBytesMax, schema.JSONBytesMax)
	for _, part := range parts {
		size := len(part)
		if part == nil {
			size = absent
		}
		line.Head.Sizes = append(line.Head.Sizes, size)
	}
	for _, part := range parts {
		for len(part) > 0 {
			if len(line.Data) == pieceBytes {
				if err := send(line); err != nil {
					return err
				}
				line = piece{}
			}
			n := min(len(part), pieceBytes-len(line.Data))
			line.Data, part = append(line.Data, part[:n]...), part[n:]
		}
	}
	return send(line)
}
