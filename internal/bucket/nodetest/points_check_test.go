package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestAnIdleNodeWritesTheLostObjectsOfItsNewestPointAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n, ctx := newSoleNode(t, "delete", "remote.sweep.interval.ms=30"), t.Context()
		whole := func() (p *point.Point) {
			require.Eventually(t, func() error {
				name, _, err := point.ReadNewest(ctx, n.store, n.Image().Bucket.ID)
				if err == nil {
					p, err = point.Read(ctx, n.store, name.Key)
				}
				if err != nil {
					return err
				}
				return p.ReadTails(ctx, n.store, nil, func(point.Piece) error { return nil })
			})
			return p
		}
		for _, harm := range []func(key string, data []byte) error{
			func(key string, _ []byte) error { return n.store.Delete(ctx, []string{key}) },
			func(key string, data []byte) error { return n.store.Put(ctx, key, data[:1]) },
			func(key string, data []byte) error { return n.store.Put(ctx, key, append(data, 0)) },
			func(key string, data []byte) error { data[len(data)/2]++; return n.store.Put(ctx, key, data) },
		} {
			for kind := range 3 {
				p := whole()
				key := []string{p.Tails[0].Key, p.Key, point.NewestKey(p.Folder)}[kind]
				data, err := n.store.GetAll(ctx, key, 1<<20)
				require.NoError(t, err)
				require.NoError(t, harm(key, data))
			}
		}
		whole()
	})
}
