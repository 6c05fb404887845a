package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/kafka/model"
)

// findEnd makes one attempt to find a consistent point at which the backup can end.
func (s *saver) findEnd(ctx context.Context) (end search.Result, err error) {
	if err := s.refresh(ctx); errors.Is(err, errTopicGone) {
		return end, search.TransientError{Err: err} // catchUp checks whether it is really gone
	} else if err != nil {
		return end, err
	}
	for _, c := range s.copies {
		if c.start == model.NoOffset {
			return end, search.Transientf("topics or partitions keep being added, such as %s", c.name)
		}
	}
	switch end, err = s.search.Find(ctx); {
	case err != nil:
	case len(end.Groups.Refused) > 0:
		err = fmt.Errorf("%w: group %q: %w", search.ErrGroups, end.Groups.Refused[0], kerr.GroupAuthorizationFailed)
	case len(end.Groups.Behind) > 0:
		err = search.TransientError{Err: search.ErrOffsetsMove}
	case time.Now().Before(s.search.Deadline): // afterwards the account names them
		for id, failure := range end.Groups.Unread {
			if !isRefusal(failure) {
				err = search.Transientf("share group %q: %w", id, failure)
			}
		}
	}
	return end, err
}

func (s *saver) tellPending(p *cut.Pending) {
	if !s.toldPending {
		s.toldPending = true
		s.env.Notef("Waiting for up to %s: %s.", time.Until(s.search.Deadline).Round(time.Second), p)
	}
}

// withRemedy adds to an error of the search what the user can do about it.
func withRemedy(err error) error {
	var remedy string
	switch pending, waited := errors.AsType[*search.PendingError](err); {
	case waited && pending.Open:
		remedy = "wait longer, give this user Describe on transactional ids, or see chronik txn find-hanging"
	case waited:
		remedy = "wait longer, or run the backup nearer to the cluster"
	case errors.Is(err, search.ErrOffsetsMove):
		remedy = "give this user Read on that topic, stop the applications, or use --no-groups"
	case errors.Is(err, search.ErrGroups):
		remedy = "--no-groups leaves them out"
	case errors.Is(err, search.ErrRemoved):
		remedy = "raise --rate, or the topic's min.compaction.lag.ms or retention"
	case errors.Is(err, cut.ErrTooLarge):
		remedy = "try again when that has ended (chronik txn list), or save fewer topics in one backup"
	default:
		return err
	}
	return fmt.Errorf("%w; %s", err, remedy)
}
