package tiering

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// controllerTimeout bounds the wait for an answer of the controller.
	controllerTimeout = 10 * time.Second
	// commitChangesMax is how many remote logs one command has at most. They take some hundred kilobytes.
	commitChangesMax = 1000
	// After a command the next one waits commitPausePerJob for each job under way, up to commitPauseMax. So many partitions
	// share few entries of the metadata log, and a single one is not held up.
	commitPausePerJob, commitPauseMax = time.Millisecond, 250 * time.Millisecond
)

// commit is a change that waits for the next command.
type commit struct {
	change   controller.RemoteLogChange
	answered chan error // capacity 1
}

// commit has a job's remote log committed. The answer does not tell whether it was; the partition's state does.
func (c *Copier) commit(ctx context.Context, j *job) error {
	p := j.partition
	request := &commit{
		change:   controller.RemoteLogChange{Topic: p.TopicID(), Partition: p.Name().Partition, LeaderEpoch: j.epoch, Log: *j.next},
		answered: make(chan error, 1),
	}
	select {
	case c.commits <- request:
	case <-ctx.Done():
		return ctx.Err()
	}
	err := <-request.answered
	switch state := p.State(); {
	case state.Remote.Generation >= j.next.Generation && state.Remote.Manifest == j.next.Manifest:
		return nil
	case state.Remote.Generation >= j.next.Generation, state.LeaderEpoch != j.epoch, !c.isOpen(p):
		return errObsolete
	case err == nil:
		err = errors.New("the controller has refused it")
	}
	return fmt.Errorf("commit the copy in the metadata: %w", err)
}

// commitLoop sends the changes that wait, many in one command, until ctx ends.
func (c *Copier) commitLoop(ctx context.Context) {
	for {
		var waiting []*commit
		select {
		case first := <-c.commits:
			waiting = append(waiting, first)
		case <-ctx.Done():
			return
		}
		for more := true; more && len(waiting) < commitChangesMax; {
			select {
			case next := <-c.commits:
				waiting = append(waiting, next)
			default:
				more = false
			}
		}
		c.submit(ctx, waiting)
		if len(waiting) < commitChangesMax {
			_ = retry.Sleep(ctx, min(time.Duration(c.working.Load())*commitPausePerJob, commitPauseMax))
		}
	}
}

func (c *Copier) submit(ctx context.Context, waiting []*commit) {
	command := controller.CommitRemoteLogs{Node: c.options.Node}
	for _, w := range waiting {
		command.Changes = append(command.Changes, w.change)
	}
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	_, err := c.options.Metadata.Submit(ctx, command)
	for _, w := range waiting {
		w.answered <- err
	}
}

// confirmMetadata returns when this node has applied all that was committed before the call.
func (c *Copier) confirmMetadata(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := c.options.Metadata.Newest(ctx); err != nil {
		return fmt.Errorf("confirm the topic's settings: %w", err)
	}
	return nil
}
