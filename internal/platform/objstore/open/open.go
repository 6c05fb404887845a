// Package open picks the backend for an object store's URL, and checks that the store can be used.
package open

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/azurestore"
	"github.com/chronik/chronik/internal/platform/objstore/filestore"
	"github.com/chronik/chronik/internal/platform/objstore/httpstore"
	"github.com/chronik/chronik/internal/platform/objstore/s3store"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// checkTimeMax is how long a store that does not answer delays a node's start.
const checkTimeMax = 5 * time.Second

// Open returns the store that a configuration names, without a request to it. It needs no closing: idle connections
// end within seconds.
func Open(c objstore.Config) (objstore.Store, error) {
	transport, err := httpstore.NewTransport(c.CAFile)
	if err != nil {
		return nil, err
	}
	return through(transport, c)
}

func through(transport *http.Transport, c objstore.Config) (objstore.Store, error) {
	at, err := objstore.ParseURL(c.URL)
	switch {
	case err != nil:
		return nil, err
	case at.Scheme == objstore.File:
		return filestore.New(vfs.OS(), Directory(at)), nil
	case at.Scheme == objstore.Azure:
		return azurestore.New(at, c, transport), nil
	}
	store, err := s3store.New(at, c, transport)
	if err != nil {
		return nil, err
	}
	return store, nil
}

// Directory returns the directory of a file URL as this system writes it, such as C:\data for file:///C:/data.
func Directory(at objstore.Location) string {
	if filepath.VolumeName(at.Path[1:]) != "" {
		return filepath.FromSlash(at.Path[1:])
	}
	return filepath.FromSlash(at.Path)
}

// Check lists, writes, reads and deletes, as a node will. An error that is no *objstore.RefusedError may pass by itself.
func Check(caller context.Context, store objstore.Store) error {
	ctx, cancel := context.WithTimeout(caller, checkTimeMax)
	defer cancel()
	err := probe(ctx, store, "check-"+rand.Text())
	if _, refused := errors.AsType[*objstore.RefusedError](err); err == nil || refused || caller.Err() != nil {
		return err
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("there is no answer within %s", checkTimeMax)
	}
	return fmt.Errorf("%w; check remote.storage.url, remote.storage.endpoint and the store", err)
}

func probe(ctx context.Context, store objstore.Store, key string) error {
	if _, err := store.Folders(ctx, ""); err != nil {
		return err
	}
	const content = "written by a starting chronik node; safe to delete\n"
	if err := store.Put(ctx, key, []byte(content)); err != nil {
		return err
	}
	got := make([]byte, len(content)-2)
	err := store.Get(ctx, key, 1, got)
	if err == nil && !bytes.HasPrefix([]byte(content[1:]), got) {
		err = errors.New("the store returns other bytes than were written")
	}
	if deleteErr := store.Delete(ctx, []string{key}); err == nil && !errors.Is(deleteErr, objstore.ErrImmutable) {
		err = deleteErr
	}
	if err != nil {
		return err
	}
	// Without the right to list the whole bucket, S3 may answer "denied" for what is missing.
	if err := store.Get(ctx, key, 0, got); !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	return nil
}
