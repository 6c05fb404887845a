package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
)

// stages are the running components, in the order of their start. They stop in reverse, one after the other. If
// one ends by itself, the node stops.
type stages struct {
	logger  *slog.Logger
	running []*stage
	ended   chan struct{} // closed by the first stage that ends by itself
	first   *stage        // that one; read after ended
	once    sync.Once     // closes ended
}

type stage struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
	err    error // what run returned; read after done
}

func newStages(logger *slog.Logger) *stages {
	return &stages{logger: logger, ended: make(chan struct{})}
}

// start runs a component on a goroutine of its own until stop.
func (s *stages) start(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	st := &stage{name: name, cancel: cancel, done: make(chan struct{})}
	s.running = append(s.running, st)
	go func() {
		defer close(st.done)
		st.err = run(ctx)
		if ctx.Err() == nil {
			s.once.Do(func() {
				s.first = st
				close(s.ended)
			})
		}
	}()
}

// failure returns why a component has ended by itself. It may be called once ended is closed.
func (s *stages) failure() error {
	if err := s.first.err; err != nil {
		s.first.err = nil // so that stop does not report it again
		return err
	}
	return fmt.Errorf("%s ended by itself", s.first.name)
}

// stop ends every component, the last started first, and waits for each.
func (s *stages) stop() error {
	var errs []error
	for _, st := range slices.Backward(s.running) {

		s.logger.Debug("stopping", "component", st.name)
		st.cancel()
		<-st.done
		if st.err != nil && !errors.Is(st.err, context.Canceled) {
			errs = append(errs, fmt.Errorf("%s: %w", st.name, st.err))
		}
	}
	s.running = nil
	return errors.Join(errs...)
}

// stopTo ends the components started after the named one.
func (s *stages) stopTo(name string) error {
	for i, st := range s.running {
		if st.name == name {
			later := &stages{logger: s.logger, running: s.running[i+1:]}
			s.running = s.running[:i+1]
			return later.stop()
		}
	}
	return nil
}
