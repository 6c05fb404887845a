package point

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/sealing"
)

// The body of a point is one zstd frame. Numbers and lengths in it are varints:
//
//	image       length | metadata snapshot; see storedImage
//	secrets     length | see sealSecrets
//	history     count  | for each: key
//	tails       count  | for each: sequence | key | bytes | written | small
//	partitions  for each partition of the image's topics, by name:
//	            coverage | cut - from | epoch | count | for each run: first | last - first | cut - end | small
const (
	// pointBytesMax limits the size of a point, compressed or not. A million partitions take a quarter of the limit.
	pointBytesMax = 1 << 30
	// windowBytes is the zstd window size. A small window is enough, because repetitions in a point are close together.
	windowBytes = 256 << 10
)

// Encode serializes a point. The image's users and delegation tokens are encrypted with secret (remote.restore.secret.key),
// or left out if that is empty.
func (p *Point) Encode(secret string) (_ []byte, err error) {
	hasUsers := p.Image.Tokens.Len() > 0 || len(p.Image.Users.Names()) > 0
	stored := *p
	stored.UsersLeftOut = hasUsers && secret == ""
	var secrets []byte
	if hasUsers && secret != "" {
		if secrets, err = sealSecrets(p.Image, secret); err != nil {
			return nil, err
		}
	}
	if stored.Image, err = stored.storedImage(); err != nil {
		return nil, err
	}
	body := stored.encodeBody(secrets)
	if len(body) >= pointBytesMax {
		return nil, fmt.Errorf("the restore point has %d bytes, and the limit is %d", len(body), pointBytesMax)
	}
	compressor, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(windowBytes), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, err
	}
	return seal(p.Key, compressor.EncodeAll(body, header(pointMagic))), nil
}

func (p *Point) encodeBody(secrets []byte) []byte {
	w := codec.Writer(nil).VarintText(string(meta.EncodeSnapshot(p.Image))).VarintText(string(secrets))
	w = w.Varints(int64(len(p.History)))
	for _, h := range p.History {
		w = w.VarintText(h.Key)
	}
	w = w.Varints(int64(len(p.Tails)))
	for _, t := range p.Tails {
		w = w.Varints(t.Sequence).VarintText(t.Key).Varints(t.Bytes, int64(t.Written), flag(t.Small))
	}
	for _, topic := range p.Image.Topics.Sorted() {
		for _, part := range p.Partitions[topic.ID] {
			w = w.Varints(int64(part.Coverage), int64(part.Cut-part.From), int64(part.Epoch), int64(len(part.Runs)))
			for _, r := range part.Runs {
				w = w.Varints(r.First, r.Last-r.First, int64(part.Cut-r.End), flag(r.Small))
			}
		}
	}
	return w
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// Decode verifies and parses the point that was stored under key.
func Decode(key string, data []byte) (*Point, error) {
	name, ok := ParseKey(key)
	if !ok {
		return nil, errors.New("invalid restore point key")
	}
	compressed, err := unseal(key, pointMagic, data)
	if err != nil {
		return nil, err
	}
	body, err := decompress(compressed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return decodeBody(name, body)
}

// decompress decodes a zstd frame as a stream, so that a forged size in the frame header cannot cause a large allocation.
func decompress(compressed []byte) ([]byte, error) {
	r, err := zstd.NewReader(bytes.NewReader(compressed), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(32*windowBytes))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, pointBytesMax))
}

func decodeBody(name Name, body []byte) (*Point, error) {
	r := codec.NewReader(body)
	image, err := meta.DecodeSnapshot([]byte(r.VarintText()))
	if err != nil {
		return nil, err // not ErrCorrupt: the snapshot may come from a later release
	}
	p := &Point{Name: name, secrets: []byte(r.VarintText())}
	if err := p.setStoredImage(image); err != nil {
		return nil, err
	}
	for n := r.VarintCount(); n > 0 && r.Err() == nil; n-- {
		earlier := p.readKey(r, pointsKind)
		p.History = append(p.History, meta.RestorePoint{Key: earlier.Key, Time: earlier.Time})
	}
	for n, previous := r.VarintCount(), int64(-1); n > 0 && r.Err() == nil; n-- {
		t := Tail{Sequence: readInRange(r, previous+1, math.MaxInt64-1), Key: p.readKey(r, tailsKind).Key}
		t.Bytes = readInRange(r, 0, tailBytesMax)
		t.Written = model.Timestamp(r.Varint())
		t.Small = r.Varint() != 0
		p.Tails = append(p.Tails, t)
		previous = t.Sequence
	}
	p.Partitions = make(map[model.TopicID][]Partition, image.Topics.Len())
	for _, topic := range image.Topics.Sorted() {
		partitions := make([]Partition, len(topic.Partitions))
		for n := range partitions {
			partitions[n] = readPartition(r, rules.TailStart(topic, model.Partition(n)))
		}
		p.Partitions[topic.ID] = partitions
	}
	if err := r.Finish(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return p, nil
}

// readKey reads an object's key, and fails r unless the key is of the given kind and in the point's folder.
func (p *Point) readKey(r *codec.Reader, kind string) Name {
	name, ok := ParseKey(r.VarintText())
	if !ok || !strings.HasPrefix(name.Key, p.Folder+kind) {
		r.Fail(errors.New("the restore point refers to an object that does not belong to its cluster"))
	}
	return name
}

func readPartition(r *codec.Reader, from model.Offset) Partition {
	p := Partition{Coverage: Coverage(readInRange(r, 0, int64(FirstCopy))), From: from}
	p.Cut = from + model.Offset(readInRange(r, 0, math.MaxInt64-int64(from)))
	p.Epoch = model.LeaderEpoch(readInRange(r, math.MinInt32, math.MaxInt32))
	for n := r.VarintCount(); n > 0 && r.Err() == nil; n-- {
		run := Run{First: readInRange(r, 0, math.MaxInt64-1)}
		run.Last = run.First + readInRange(r, 0, math.MaxInt64-1-run.First)
		run.End = p.Cut - model.Offset(readInRange(r, 0, int64(p.Cut-p.Uploaded())-1))
		run.Small = r.Varint() != 0
		p.Runs = append(p.Runs, run)
	}
	if p.Coverage == Covered && p.Uploaded() != p.Cut {
		r.Fail(errors.New("a partition's tail does not fit its cut"))
	}
	return p
}

// readInRange reads a varint, and fails r unless the value is in [least, most].
func readInRange(r *codec.Reader, least, most int64) int64 {
	n := r.Varint()
	if n < least || n > most {
		r.Fail(fmt.Errorf("%d is not between %d and %d", n, least, most))
		return least
	}
	return n
}

// Every object of this package has the same envelope:
//
//	┌──────────┬────────────┬──────┬─────────────────────────┐
//	│ magic, 4 │ format, u8 │ body │ CRC-32C, u32 big-endian │
//	└──────────┴────────────┴──────┴─────────────────────────┘
//
// The checksum covers the object's key, the header and the body, so an object fails the check under any other key.
const (
	pointMagic  = "CKRP"
	tailMagic   = "CKRT"
	newestMagic = "CKRN"
	holdMagic   = "CKRH"

	format        = 1
	headerBytes   = len(pointMagic) + 1
	checksumBytes = 4
)

// ErrCorrupt reports that an object's content differs from what was written under its key.
var ErrCorrupt = errors.New("the object is damaged")

func header(magic string) []byte { return append([]byte(magic), format) }

func checksum(key string, data []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum([]byte(key), table), table, data)
}

// seal appends the checksum to a header and a body.
func seal(key string, data []byte) []byte {
	return binary.BigEndian.AppendUint32(data, checksum(key, data))
}

// unseal verifies an object's envelope, and returns the body.
func unseal(key, magic string, data []byte) ([]byte, error) {
	end := len(data) - checksumBytes
	switch {
	case end < headerBytes || string(data[:len(magic)]) != magic || checksum(key, data[:end]) != binary.BigEndian.Uint32(data[end:]):
		return nil, fmt.Errorf("%w: its checksum is wrong", ErrCorrupt)
	case data[len(magic)] != format:
		return nil, fmt.Errorf("it has format %d, which this release does not know: use the release that wrote it",
			data[len(magic)])
	}
	return data[headerBytes:end], nil
}

// purpose separates the encryption key of restore points from other keys that are derived from the same secret.
const purpose = "chronik restore point"

// The errors of WithSecrets.
var (
	ErrSecretMissing = errors.New("the users in the restore point are encrypted: set remote.restore.secret.key on all nodes, " +
		"to the value of the cluster that wrote it")
	ErrSecretWrong = errors.New("the users in the restore point are encrypted with another secret: set remote.restore.secret.key " +
		"on all nodes to the value of the cluster that wrote it")
)

// sealSecrets encodes an image's users and delegation tokens as a metadata snapshot, and encrypts that.
func sealSecrets(image *meta.Image, secret string) ([]byte, error) {
	snapshot := meta.EncodeSnapshot(&meta.Image{Version: image.Version, Users: image.Users, Tokens: image.Tokens})
	return sealing.Key{Secret: secret, Purpose: purpose}.Seal(snapshot)
}

// WithSecrets returns a decoded point's image including the users and delegation tokens that it has. secret is needed only
// if they were stored encrypted.
func (p *Point) WithSecrets(secret string) (*meta.Image, error) {
	if len(p.secrets) == 0 {
		return p.Image, nil
	}
	snapshot, err := openSecrets(p.secrets, secret)
	if err != nil {
		return nil, err
	}
	secrets, err := meta.DecodeSnapshot(snapshot)
	if err != nil {
		return nil, fmt.Errorf("read the users of %s: %w", p.Key, err)
	}
	whole := *p.Image
	whole.Users = secrets.Users
	whole.Tokens = secrets.Tokens
	return &whole, nil
}

func openSecrets(stored []byte, secret string) ([]byte, error) {
	snapshot, err := sealing.Key{Secret: secret, Purpose: purpose}.Open(stored)
	switch {
	case errors.Is(err, sealing.ErrSecretMissing):
		return nil, ErrSecretMissing
	case errors.Is(err, sealing.ErrSecretWrong): // the envelope's checksum rules out damage
		return nil, ErrSecretWrong
	case err != nil:
		return nil, fmt.Errorf("read the users of a restore point: %w", ErrCorrupt)
	}
	return snapshot, nil
}
