package point

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/security/credential"
)

var topicID = model.TopicID{1}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// emptyPoint returns a point with one topic, of which it has no records.
func emptyPoint(t testing.TB, partitions int, more ...meta.Record) *Point {
	t.Helper()
	records := []meta.Record{
		&meta.VersionRecord{Version: meta.Version4}, &meta.ClusterRecord{ID: "cluster"}, &meta.RegisterBrokerRecord{ID: 1},
		&meta.TopicRecord{ID: topicID, Name: "t"},
	}
	for n := range model.Partition(partitions) {
		one := []model.NodeID{1}
		records = append(records, &meta.PartitionRecord{Topic: topicID, Index: n, Replicas: one, ISR: one, Leader: 1})
	}
	image, err := new(meta.Image).After(append(records, more...), 9)
	must(t, err)
	p := &Point{Name: NewName("f", 3, 1000), Image: image, Partitions: map[model.TopicID][]Partition{topicID: make([]Partition, partitions)}}
	p.History = append(p.History, meta.RestorePoint{Key: p.Key, Time: p.Time})
	return p
}

func batches(from, end model.Offset) (all []byte) {
	for offset := from; offset < end; offset++ {
		b := record.NewBuilder(record.BuildOptions{})
		b.Append(1, nil, fmt.Append(nil, offset))
		batch := b.Build()
		batch.SetBaseOffset(offset)
		all = append(all, batch...)
	}
	return all
}

// addObject uploads an object with two more records for each of some partitions.
func addObject(t testing.TB, store objstore.Store, p *Point, small bool, partitions ...model.Partition) {
	t.Helper()
	tail := Tail{Sequence: int64(len(p.Tails)), Key: p.NewTailKey(), Small: small}
	var w TailWriter
	for _, n := range partitions {
		part := &p.Partitions[topicID][n]
		from := part.Uploaded()
		w.Add(Piece{Topic: topicID, Partition: n, From: from, End: from + 2, Batches: batches(from, from+2)})
		part.Extend(&tail, from+2, 0)
		part.Cut = from + 2
	}
	data := w.Finish(tail.Key)
	tail.Bytes = int64(len(data))
	p.Tails = append(p.Tails, tail)
	must(t, store.Put(t.Context(), tail.Key, data))
}

func readTails(t testing.TB, store objstore.Store, p *Point, want Selection) (map[model.Partition][]byte, error) {
	got := make(map[model.Partition][]byte)
	return got, p.ReadTails(t.Context(), store, want, func(piece Piece) error {
		got[piece.Partition] = append(got[piece.Partition], piece.Batches...)
		return nil
	})
}

func TestTailsComeBackFromTheirStartToTheCut(t *testing.T) {
	store := memstore.New()
	p := emptyPoint(t, 4, &meta.LogStartRecord{Topic: topicID, Index: 1, Start: 5})
	addObject(t, store, p, true, 0, 1, 2)
	addObject(t, store, p, false, 1)
	p.Partitions[topicID][2].Runs = nil // as after an unclean election
	addObject(t, store, p, false, 0, 1)
	for range 2 * downloadsMax {
		addObject(t, store, p, true, 0, 2)
	}
	p.Partitions[topicID][1].BeginAt(5)
	p.Partitions[topicID][3] = Partition{Coverage: Untiered, Cut: 77}
	p.Tails = p.TailsOf(nil)
	if len(p.Tails) != 2*downloadsMax+2 || len(p.Partitions[topicID][0].Runs) != 3 {
		t.Fatalf("%d objects, and the runs %v", len(p.Tails), p.Partitions[topicID][0].Runs)
	}
	_, err := p.Write(t.Context(), store, "")
	must(t, err)

	read, err := Read(t.Context(), store, p.Key)
	must(t, err)
	if !reflect.DeepEqual([]any{read.Name, read.Partitions, read.Tails, read.History}, []any{p.Name, p.Partitions, p.Tails, p.History}) {
		t.Fatalf("wrote %+v\nread %+v", p, read)
	}
	got, err := readTails(t, store, read, nil)
	must(t, err)
	if want := map[model.Partition][]byte{0: batches(0, 36), 1: batches(5, 6), 2: batches(0, 32)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got other batches, of %d partitions", len(got))
	}
	second := func(_ model.TopicID, n model.Partition) bool { return n == 1 }
	if got, err := readTails(t, store, read, second); err != nil || len(got) != 1 || len(read.TailsOf(second)) != 1 {
		t.Errorf("one partition: %d partitions from %d objects, %v", len(got), len(read.TailsOf(second)), err)
	}
}

func TestDamageIsFound(t *testing.T) {
	store, p := memstore.New(), emptyPoint(t, 1)
	for range 3 {
		addObject(t, store, p, true, 0)
	}
	data, err := p.Encode("")
	must(t, err)
	for i := range data {
		changed := slices.Clone(data)
		changed[i] ^= 4
		for _, damaged := range [][]byte{changed, data[:i]} {
			if _, err := Decode(p.Key, damaged); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("byte %d: %v", i, err)
			}
		}
	}
	if _, err := Decode(NewName("f", 3, 1000).Key, data); !errors.Is(err, ErrCorrupt) {
		t.Errorf("under another key: %v", err)
	}
	data[len(pointMagic)]++
	if _, err := Decode(p.Key, seal(p.Key, data[:len(data)-checksumBytes])); err == nil || !strings.Contains(err.Error(), "format 2") {
		t.Errorf("a later format: %v", err)
	}

	for i := range p.Tails {
		lacking := *p
		lacking.Tails = slices.Delete(slices.Clone(p.Tails), i, i+1)
		if _, err := readTails(t, store, &lacking, nil); !errors.Is(err, ErrCorrupt) {
			t.Errorf("without object %d: %v", i, err)
		}
	}
	store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.WrongBytes })
	if _, err := readTails(t, store, p, nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("wrong bytes: %v", err)
	}
}

func TestSecrets(t *testing.T) {
	keys := credential.SCRAM{Salt: []byte("salt"), StoredKey: bytes.Repeat([]byte("S"), 32), ServerKey: bytes.Repeat([]byte("K"), 32), Iterations: 4096}
	p := emptyPoint(t, 1, &meta.SeedRecord{Seed: bytes.Repeat([]byte("D"), 32)}, &meta.CredentialRecord{User: "alice", Mechanism: credential.SHA256, SCRAM: keys})
	f := func(written, given string, want error) {
		t.Helper()
		data, err := p.Encode(written)
		must(t, err)
		body, err := decompress(data[headerBytes : len(data)-checksumBytes])
		must(t, err)
		for _, secret := range [][]byte{[]byte("alice"), keys.StoredKey, p.Image.Users.Seed()} {
			if bytes.Contains(body, secret) {
				t.Errorf("%q is in clear", secret)
			}
		}
		read, err := Decode(p.Key, data)
		must(t, err)
		image, err := read.WithSecrets(given)
		kept := *p.Image
		if written == "" {
			kept.Users = meta.Users{}
		}
		if !errors.Is(err, want) || err == nil && !bytes.Equal(meta.EncodeSnapshot(image), meta.EncodeSnapshot(&kept)) {
			t.Errorf("got %v, want %v and the same image", err, want)
		}
		if read.UsersLeftOut != (written == "") {
			t.Errorf("with the secret %q, UsersLeftOut is %t", written, read.UsersLeftOut)
		}
	}
	f("", "", nil)
	f("", "needless", nil)
	f("secret", "secret", nil)
	f("secret", "", ErrSecretMissing)
	f("secret", "other", ErrSecretWrong)

	// Up to release 0.7, a point without a secret had the users in clear.
	old, err := decodeBody(p.Name, emptyPoint(t, 1).encodeBody(append([]byte{0}, meta.EncodeSnapshot(p.Image)...)))
	must(t, err)
	for _, given := range []string{"", "needless"} {
		if image, err := old.WithSecrets(given); err != nil || old.UsersLeftOut || !slices.Equal(image.Users.Names(), []string{"alice"}) {
			t.Errorf("the users of an old point are not read: %v", err)
		}
	}
}

func TestNewestIsFoundIfListingOrPointerIsOutOfDate(t *testing.T) {
	store := memstore.New()
	write := func(generation int64, at model.Timestamp) Name {
		p := emptyPoint(t, 1)
		p.Name = NewName("f", generation, at)
		_, err := p.Write(t.Context(), store, "")
		must(t, err)
		return p.Name
	}
	f := func(at model.Timestamp, want Name) {
		t.Helper()
		clusters, err := Clusters(t.Context(), store)
		must(t, err)
		if len(clusters) != 1 || clusters[0].Folder != "f" {
			t.Fatalf("clusters: %+v", clusters)
		}
		if got, err := clusters[0].At(at); got != want || errors.Is(err, ErrNone) != (want == Name{}) {
			t.Errorf("at %d: got %v, %v; want %v", at, got, err, want)
		}
	}
	must(t, store.Put(t.Context(), "other/points/notes.txt", nil))
	first := write(9, 1000)
	store.Settle()
	second := write(10, 2000)
	store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Stale })
	f(model.NoTimestamp, second)
	f(1999, first)
	f(999, Name{})
	store.SetHook(nil)
	write(8, 500) // a former controller's
	f(model.NoTimestamp, second)
	must(t, store.Delete(t.Context(), []string{write(10, 1900).Key})) // likewise, and swept
	f(model.NoTimestamp, second)
}

// The files were written by the first release with restore points, and must be readable for ever.
func TestFirstFormatIsRead(t *testing.T) {
	store, root := memstore.New(), os.DirFS("testdata/format1")
	must(t, fs.WalkDir(root, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, key)
		must(t, err)
		return store.Put(t.Context(), key, data)
	}))
	cluster, err := List(t.Context(), store, "f")
	must(t, err)
	p, err := Read(t.Context(), store, cluster.Points[0].Key)
	must(t, err)
	image, err := p.WithSecrets("secret")
	must(t, err)
	got, err := readTails(t, store, p, nil)
	must(t, err)
	if cluster.ClusterID != "cluster" || !slices.Equal(image.Users.Names(), []string{"alice"}) || !bytes.Equal(got[0], batches(0, 4)) {
		t.Errorf("got %+v with the users %v", cluster, image.Users.Names())
	}
}

func TestParseKeyTakesOneSpelling(t *testing.T) {
	name := NewName("f", 12, 1700000000000)
	if got, ok := ParseKey(name.Key); !ok || got != name {
		t.Errorf("%v became %v", name, got)
	}
	for _, key := range []string{"", "f/newest", name.Key + ".bak", name.Key + "/x", "f/points/12-1700000000000-00", strings.Replace(name.Key, "points", "logs", 1)} {
		if _, ok := ParseKey(key); ok {
			t.Errorf("%q is taken", key)
		}
	}
}

// A point is written twice a minute, and kept for a day. This one has 10,000 partitions with remote logs, which three
// nodes have written to in each round of six hours.
func TestPointOfManyQuietPartitionsIsSmall(t *testing.T) {
	const partitions, objects = 10_000, 3 * 720
	random := rand.New(rand.NewPCG(1, 2))
	var remotes []meta.Record
	for n := range model.Partition(partitions) {
		key := fmt.Sprintf("%032x/logs/%s/%d/%d-3-%d-%016x%016x.root", 1, topicID, n, random.IntN(99), random.IntN(1e6), random.Uint64(), random.Uint64())
		at := model.Timestamp(17e11 + random.IntN(2e7))
		remotes = append(remotes, &meta.RemoteLogRecord{Topic: topicID, Index: n, Log: model.RemoteLog{
			Generation: 9, Manifest: key, End: model.Offset(random.IntN(1e6)), Bytes: random.Int64N(1e9), MaxTimestamp: at, Written: at + 99,
			Oldest: model.RemoteObject{End: model.Offset(random.IntN(1e4)), Bytes: random.Int64N(1e6), MaxTimestamp: at - model.Timestamp(random.IntN(1e8))},
		}})
	}
	p := emptyPoint(t, partitions, remotes...)
	for i := range int64(objects) {
		p.Tails = append(p.Tails, Tail{Sequence: i, Key: NewName("f", i/3, model.Timestamp(i*1e4)).NewTailKey(), Bytes: random.Int64N(1e6), Small: true})
	}
	for n := range p.Partitions[topicID] {
		part := &p.Partitions[topicID][n]
		for i := random.IntN(objects); i < objects; i += 3 {
			part.Extend(&p.Tails[i], part.Uploaded()+1, 3)
		}
		part.Cut = part.Uploaded()
	}
	data, err := p.Encode("")
	must(t, err)
	t.Logf("%d bytes", len(data))
	if len(data) > 1<<20 {
		t.Error("the point is too large")
	}
}

// The fuzz tests begin behind the checksum, which would stop nearly all inputs.

func FuzzPoint(f *testing.F) {
	store, p := memstore.New(), emptyPoint(f, 2, &meta.SeedRecord{Seed: bytes.Repeat([]byte("D"), 32)})
	addObject(f, store, p, true, 0, 1)
	addObject(f, store, p, false, 1)
	f.Add(p.encodeBody(nil))
	f.Add(p.encodeBody(append([]byte{1}, make([]byte, 60)...)))
	f.Fuzz(func(t *testing.T, body []byte) {
		read, err := decodeBody(p.Name, body)
		if err != nil {
			return
		}
		_, _ = read.WithSecrets("secret")
		_, _ = readTails(t, store, read, nil)
		again, err := decodeBody(p.Name, read.encodeBody(nil))
		if err != nil || !reflect.DeepEqual(again.Partitions, read.Partitions) {
			t.Fatalf("encoded again: %v", err)
		}
	})
}

func FuzzTail(f *testing.F) {
	var w TailWriter
	w.Add(Piece{Topic: topicID, From: 1, End: 3, Batches: batches(1, 3)})
	w.Add(Piece{Topic: topicID, From: 3, End: 4})
	data := w.Finish("key")
	f.Add(data[headerBytes : len(data)-checksumBytes])
	f.Fuzz(func(_ *testing.T, body []byte) {
		pieces, _ := decodePieces(body)
		for _, piece := range pieces {
			_, _ = piece.from(piece.From + 1)
		}
	})
}
