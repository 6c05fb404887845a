package group

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
)

// refusal is one of Kafka's errors with a sentence for a person.
type refusal struct {
	code    *kerr.Error
	message string
}

func refuse(code *kerr.Error, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.message }
func (r *refusal) Unwrap() error { return r.code }

// onWire is an error as responses have it.
func onWire(err error) (code int16, message *string) {
	return coordinator.CodeOf(err).Code, new(err.Error())
}

// checkNames refuses the ids of a heartbeat that are blank, or too long for a record's key.
func checkNames(group, member string, instance, rack *string) error {
	for _, field := range [...]struct {
		name  string
		value *string
	}{{"MemberId", &member}, {"GroupId", &group}, {"InstanceId", instance}, {"RackId", rack}} {
		switch {
		case field.value == nil:
		case strings.TrimSpace(*field.value) == "":
			return refuse(kerr.InvalidRequest, "%s can't be empty.", field.name)
		case len(*field.value) > stringBytesMax:
			return refuse(kerr.InvalidRequest, "%s can't be longer than %d bytes.", field.name, stringBytesMax)
		}
	}
	return nil
}
