package coordinator

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/quota"
)

// Admission says when the records of a request are refused for lack of memory.
type Admission uint8

// The admissions. Records that take no more memory than those they replace are never refused.
const (
	Always   Admission = iota // for what ends or releases something
	AsGrowth                  // for a client that is already running: refused last
	AsNew                     // for a client that starts: refused first
)

// owner is the checksum of the principal that memory is counted for. 0 stands for clients without authentication, and
// for records whose client is not known.
type owner uint32

type userKey struct{}

// WithUser returns a context whose events are counted for a user. The principal must not change while it is used.
func WithUser(ctx context.Context, user *model.Principal) context.Context {
	if *user == model.AnonymousPrincipal() {
		return ctx
	}
	return context.WithValue(ctx, userKey{}, user)
}

// UserOf returns the user of WithUser, or nil.
func UserOf(ctx context.Context) *model.Principal {
	user, _ := ctx.Value(userKey{}).(*model.Principal)
	return user
}

func ownerOf(user *model.Principal) owner {
	if user == nil {
		return 0
	}
	return owner(crc32.ChecksumIEEE([]byte(user.String())))
}

// refusalLogInterval is how often a Budget logs that it refuses requests.
const refusalLogInterval = time.Minute

// Budget divides the memory of all coordinators of a node among users. It may be used concurrently, and takes no other
// lock under its own.
type Budget struct {
	logger       *slog.Logger
	userBytesMax int64

	mu       sync.Mutex
	pool     *quota.Pool[owner]
	refusals int64
	logged   time.Time
}

// NewBudget returns a budget in which one user can hold userBytesMax, and all together twice as much.
func NewBudget(userBytesMax int64, logger *slog.Logger) *Budget {
	return &Budget{logger: logger, userBytesMax: userBytesMax, pool: quota.NewPool[owner](userBytesMax)}
}

// BudgetStats are the figures of a Budget. Nobody is refused while Bytes stays below UserBytesMax.
type BudgetStats struct {
	Bytes        int64 // of all users
	UserBytesMax int64
	Refusals     int64
}

// Stats returns the current figures, or zeros for a nil Budget.
func (b *Budget) Stats() BudgetStats {
	if b == nil {
		return BudgetStats{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	_, total := b.pool.Held(0)
	return BudgetStats{Bytes: total, UserBytesMax: b.userBytesMax, Refusals: b.refusals}
}

func (b *Budget) add(o owner, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pool.Add(o, bytes)
}

// admits reports whether an owner may take more. user is the client that asks, for the log.
func (b *Budget) admits(o owner, bytes int64, a Admission, user *model.Principal) bool {
	var unrelated int64
	if a == AsGrowth {
		unrelated = quota.All
	}
	b.mu.Lock()
	ok := b.pool.Admits(o, bytes, unrelated)
	own, total := b.pool.Held(o)
	if !ok {
		b.refusals++
	}
	logs := !ok && time.Since(b.logged) >= refusalLogInterval
	if logs {
		b.logged = time.Now()
	}
	b.mu.Unlock()
	if logs {
		if user == nil {
			user = new(model.AnonymousPrincipal())
		}
		b.logger.Warn("Refused to store more groups, offsets or transactional ids: delete some, or raise coordinator.max.bytes.per.user",
			"principal", user.String(), "held_bytes", own, "all_users_bytes", total)
	}
	return ok
}

// ErrFull means that the node's Budget has no room for a request's records.
var ErrFull = errors.New("the coordinator has no more memory for this user: " +
	"delete unused groups, or raise coordinator.max.bytes.per.user")
