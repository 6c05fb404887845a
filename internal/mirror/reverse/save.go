package reverse

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/record"
)

// save writes the batches of a cut to a log segment, durably. It never replaces a file that has other records.
func (r *Reversal) save(ctx context.Context, cut *Cut) error {
	if r.o.Save == "" {
		return errors.New("these records are only on the old side, and --save names no directory for them")
	}
	if err := os.MkdirAll(r.o.Save, 0o700); err != nil {
		return err
	}
	name := fmt.Sprintf("%s-%d", cut.Topic, cut.Partition)
	if !filepath.IsLocal(name) || filepath.Base(name) != name {
		return errors.New("the topic's name is not valid")
	}
	file, err := os.CreateTemp(r.o.Save, ".saving-*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) //nolint:errcheck // it has been renamed, unless an error is returned
	sum := sha256.New()
	out := bufio.NewWriter(io.MultiWriter(file, sum))
	reader := scan.Reader{Cluster: r.old, Uncommitted: true, RetryTimeout: retryTimeout}
	err = reader.Read(ctx, []scan.Range{{Topic: cut.Topic, Partition: cut.Partition, From: cut.From, To: cut.To}},
		scan.Visitor{Batch: func(_ scan.Range, b record.Batch) error {
			_, err := out.Write(b)
			return err
		}})
	if err := errors.Join(err, out.Flush(), file.Sync(), file.Close()); err != nil {
		return err
	}
	dir, segment := filepath.Join(r.o.Save, name), fmt.Sprintf("%020d.log", cut.From)
	if earlier, err := digest(filepath.Join(dir, segment)); err == nil && earlier != string(sum.Sum(nil)) {
		return fmt.Errorf("%s exists, and has other records; give another directory", filepath.Join(dir, segment))
	}
	cut.File = filepath.Join(dir, segment)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), cut.File); err != nil {
		return err
	}
	return errors.Join(syncDir(dir), syncDir(r.o.Save), syncDir(filepath.Dir(filepath.Clean(r.o.Save))))
}

func digest(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return string(sum.Sum(nil)), errors.Join(err, file.Close())
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
