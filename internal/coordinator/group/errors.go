package group

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

// requestError is a Kafka error code with a message for the user.
type requestError struct {
	code    *kerr.Error
	message string
}

func errorf(code *kerr.Error, format string, args ...any) error {
	return &requestError{code, fmt.Sprintf(format, args...)}
}

func (r *requestError) Error() string { return r.message }
func (r *requestError) Unwrap() error { return r.code }

// ErrorResponse returns the response that fails a whole request with err. Its type is the one that the state machine
// answers this request with.
func ErrorResponse(request kmsg.Request, err error) any {
	code := coordinator.CodeOf(err)
	switch r := request.(type) {
	case *kmsg.JoinGroupRequest:
		return joinError(r, r.MemberID, memberCodeOf(err))
	case *kmsg.SyncGroupRequest:
		return syncError(r, code)
	case *kmsg.HeartbeatRequest:
		if errors.Is(err, coordinator.ErrLoading) {
			code = nil // sessions start only when the log is loaded, so no member has to act
		}
		return heartbeatResponse(r, code)
	case *kmsg.LeaveGroupRequest:
		return leaveError(r, code)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return consumerResponse(r, "", heartbeatResult{err: err})
	case *kmsg.ShareGroupHeartbeatRequest:
		return shareResponse(r, heartbeatResult{err: err})
	case *kmsg.StreamsGroupHeartbeatRequest:
		return streamsError(r, err)
	case *kmsg.OffsetCommitRequest:
		return commitError(r, code)
	case *kmsg.TxnOffsetCommitRequest:
		return txnCommitError(r, code)
	case *kmsg.OffsetDeleteRequest:
		return offsetDeleteError(r, code)
	}
	panic(fmt.Sprintf("group: no error response for a %T", request))
}

// memberCodeOf is coordinator.CodeOf for the requests with which members join. Kafka has an error for one that finds no room.
func memberCodeOf(err error) *kerr.Error {
	if errors.Is(err, coordinator.ErrFull) {
		return kerr.GroupMaxSizeReached
	}
	return coordinator.CodeOf(err)
}

// checkNames rejects a heartbeat whose ids are blank, or too long for a record's key.
func checkNames(group, member string, instance, rack *string) error {
	for _, field := range [...]struct {
		name  string
		value *string
	}{{"MemberId", &member}, {"GroupId", &group}, {"InstanceId", instance}, {"RackId", rack}} {
		switch {
		case field.value == nil:
		case strings.TrimSpace(*field.value) == "":
			return errorf(kerr.InvalidRequest, "%s can't be empty.", field.name)
		case len(*field.value) > stringBytesMax:
			return errorf(kerr.InvalidRequest, "%s can't be longer than %d bytes.", field.name, stringBytesMax)
		}
	}
	return nil
}
