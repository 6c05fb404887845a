package tiering_test

import (
	"context"

	"github.com/chronik/chronik/internal/platform/objstore"
)

func noPoint(context.Context, objstore.Store, string) (int64, error) { return 0, nil }
