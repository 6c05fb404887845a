package coordinator

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// CodeOf returns the Kafka error for an error of the runtime or a machine. It is retriable unless a retry cannot
// succeed.
func CodeOf(err error) *kerr.Error {
	switch code, ok := errors.AsType[*kerr.Error](err); {
	case ok:
		return code
	case errors.Is(err, ErrNotLeader):
		return kerr.NotCoordinator
	case errors.Is(err, ErrLoading):
		return kerr.CoordinatorLoadInProgress
	case errors.Is(err, ErrTooLarge), errors.Is(err, ErrFull):
		return kerr.UnknownServerError // as from Kafka, if it cannot store a request's records; the node logs why
	case errors.Is(err, ErrProducerFenced):
		return kerr.InvalidProducerEpoch
	}
	return kerr.CoordinatorNotAvailable
}

// CodeAndMessage returns err as the error code and error message of a response.
func CodeAndMessage(err error) (code int16, message *string) {
	return CodeOf(err).Code, new(err.Error())
}
