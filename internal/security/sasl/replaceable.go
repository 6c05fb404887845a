package sasl

import (
	"context"
	"reflect"
	"sync/atomic"
)

// Replaceable is the Authenticator of a listener whose configuration can change. Each exchange uses the one that was
// current when it began, so a client that authenticates again meets the new configuration. It may be used concurrently.
type Replaceable struct {
	current  atomic.Pointer[Authenticator]
	replaced chan struct{} // capacity 1
}

// NewReplaceable returns a Replaceable that begins with a.
func NewReplaceable(a *Authenticator) *Replaceable {
	r := &Replaceable{replaced: make(chan struct{}, 1)}
	r.current.Store(a)
	return r
}

// Replace makes next the current Authenticator. It must be new, and calls must not overlap.
func (r *Replaceable) Replace(next *Authenticator) {
	next.inherit(r.current.Load())
	r.current.Store(next)
	select {
	case r.replaced <- struct{}{}:
	default:
	}
}

// inherit takes over the state of mechanisms that have not changed. OAUTHBEARER's keys may be out of reach just now.
func (a *Authenticator) inherit(old *Authenticator) {
	if a.validator != nil && old.validator != nil && reflect.DeepEqual(a.config.OAuth, old.config.OAuth) {
		a.validator, a.mechanisms[OAuthBearer] = old.validator, old.mechanisms[OAuthBearer]
	}
}

// Run runs each current Authenticator in turn, until ctx ends.
func (r *Replaceable) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		turn, end := context.WithCancel(ctx)
		done, a := make(chan error, 1), r.current.Load()
		go func() { done <- a.Run(turn) }()
		select {
		case <-r.replaced:
		case <-ctx.Done():
		}
		end()
		if err := <-done; err != nil {
			return err
		}
	}
	return nil
}

// Mechanisms is Authenticator.Mechanisms.
func (r *Replaceable) Mechanisms() []string { return r.current.Load().Mechanisms() }

// Begin is Authenticator.Begin.
func (r *Replaceable) Begin(mechanism string) (Exchange, bool) {
	return r.current.Load().Begin(mechanism)
}

// Knows is Authenticator.Knows.
func (r *Replaceable) Knows(who *Identity) bool { return r.current.Load().Knows(who) }

// Watch returns a function that reports whether a check of a user's password would still end as it does now.
func (r *Replaceable) Watch(user string) (unchanged func() bool) {
	a := r.current.Load()
	return r.while(a, a.watch(user))
}

// CheckPassword is Authenticator.CheckPassword. The verdict also ends with the Authenticator.
func (r *Replaceable) CheckPassword(ctx context.Context, user, password string) Verdict {
	a := r.current.Load()
	v := a.CheckPassword(ctx, user, password)
	v.Holds = r.while(a, v.Holds)
	return v
}

// CheckToken is Authenticator.CheckToken. The verdict also ends with the Authenticator.
func (r *Replaceable) CheckToken(ctx context.Context, token string) Verdict {
	a := r.current.Load()
	v := a.CheckToken(ctx, token)
	v.Holds = r.while(a, v.Holds)
	return v
}

func (r *Replaceable) while(a *Authenticator, holds func() bool) func() bool {
	return func() bool { return r.current.Load() == a && holds() }
}
