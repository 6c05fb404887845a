package login

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// TakesPasswords reports whether ByPassword can succeed.
func (g *Gate) TakesPasswords() bool { return len(g.passwords()) > 0 }

// PasswordMechanisms returns those of the offered mechanisms that take a password, the safest first.
func PasswordMechanisms(offered []string) []string {
	return slices.DeleteFunc([]string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}, func(name string) bool { return !slices.Contains(offered, name) })
}

func (g *Gate) passwords() []string {
	if g.self.Mechanisms == nil {
		return g.listener.Passwords
	}
	return PasswordMechanisms(g.self.Mechanisms())
}

// ByPassword logs a user in. It tries each mechanism, because users do not know for which one their password is stored.
func (g *Gate) ByPassword(ctx context.Context, user, password string) (Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	select {
	case g.turns <- struct{}{}:
		defer func() { <-g.turns }()
	case <-ctx.Done():
		return Identity{}, ctx.Err()
	}
	unchanged := g.self.Watch(user) // before the login, so that it misses no change
	for _, name := range g.passwords() {
		mechanism := withPassword(name, user, password)
		if err := g.try(ctx, mechanism); err == nil {
			return Identity{Principal: "User:" + user, Options: g.options(mechanism), Check: g.recheck(user, mechanism, unchanged)}, nil
		} else if !errors.Is(err, ErrRefused) {
			return Identity{}, err
		}
	}
	return Identity{}, ErrRefused
}

func withPassword(mechanism, user, password string) sasl.Mechanism {
	switch mechanism {
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	}
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

// recheck returns an Identity.Check that authenticates again after each change of the user.
func (g *Gate) recheck(user string, mechanism sasl.Mechanism, unchanged func() bool) func(context.Context) error {
	return func(ctx context.Context) error {
		if unchanged() {
			return nil
		}
		next := g.self.Watch(user)
		err := g.try(ctx, mechanism)
		if err == nil {
			unchanged = next
		}
		return err
	}
}
