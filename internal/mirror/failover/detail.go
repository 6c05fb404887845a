package failover

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/chronik/chronik/internal/kafka/model"
)

// detailBytesMax bounds a detail before compression. That is room for millions of group offsets.
const detailBytesMax = 256 << 20

// detail is what only a failover needs of a checkpoint. It is stored as JSON with DEFLATE, and equal states have equal bytes.
type detail struct {
	// Patterns has those of the mirror's spec. A topic that matches them, and is neither in the checkpoint nor in Absent,
	// was created after the checkpoint.
	Patterns model.MirrorSpec `json:"patterns"`
	Absent   []string         `json:"absent,omitempty"`
	// Topics is by name.
	Topics map[string]topicDetail `json:"topics"`
	// NoGroups is set if the source does not tell its groups. Behind is cutsearch.Groups.Behind, sorted.
	NoGroups bool     `json:"no_groups,omitempty"`
	Behind   []string `json:"behind,omitempty"`
}

type topicDetail struct {
	// Epochs has the source's leader epoch of each partition. A record of a later one below the end has replaced the cut's.
	Epochs []model.LeaderEpoch `json:"epochs"`
	// Commit has cut.Bound.Commit.
	Commit map[model.Partition][]model.ProducerID `json:"commit,omitempty"`
	Groups map[string]groupDetail                 `json:"groups,omitempty"`
}

// groupDetail has a group's offsets in a topic.
type groupDetail struct {
	Offsets  map[model.Partition]model.Offset `json:"offsets"`
	Metadata map[model.Partition][]byte       `json:"metadata,omitempty"`
}

// pack returns a value as compressed JSON.
func pack(value any) ([]byte, error) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	if err == nil {
		err = errors.Join(json.NewEncoder(w).Encode(value), w.Close())
	}
	return packed.Bytes(), err
}

func unpack(packed []byte, into any) error {
	return json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), detailBytesMax)).Decode(into)
}

func detailOf(c *model.MirrorCheckpoint) (*detail, error) {
	d := new(detail)
	if err := unpack(c.Detail, d); err != nil {
		return nil, fmt.Errorf("read the checkpoint: %w", err)
	}
	return d, nil
}

// replaced reports whether a log has other records below a checkpoint's end than the source had in its leader epoch.
func replaced(log *model.MirroredLog, end model.Offset, epoch model.LeaderEpoch) bool {
	return epoch != model.NoLeaderEpoch && log.SourceEpochAt(end-1) > epoch
}
