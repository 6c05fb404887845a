package tiering

import (
	"sync"
	"time"
)

// evictions is the outcome of a copier's evictions.
type evictions struct {
	sync.Mutex
	since   time.Time
	failure error
}
