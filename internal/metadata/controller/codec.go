package controller

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
)

// CommandBytesMax limits the encoded size of a command or result that is sent to another node.
const CommandBytesMax = 16 << 20

// envelope is the encoding of a command or result between nodes: JSON, under the name of its Go type. The names of
// these types and of their fields are therefore part of the protocol.
//
// A node rejects unknown types and fields, since a command without one of its fields would be a different command. So
// a new command or field needs a new model.Protocol (ADR 16). Invalid UTF-8 in strings is replaced, as in Kafka.
type envelope struct {
	Type    string          `json:",omitempty"`
	Body    json.RawMessage `json:",omitempty"`
	Refused *wire.Error     `json:",omitempty"` // set instead of the other fields if the command was rejected
}

var (
	errCommand = errors.New("malformed command")
	errResult  = errors.New("malformed result of a command")
)

// decoder decodes the body of one type.
type decoder func(body []byte) (any, error)

// decoders is keyed by the name of the type.
type decoders map[string]decoder

// commandTypes lists the commands that nodes send to each other. The commands of a mirror's jobs and loops are not among
// them: those run only on the active controller.
var commandTypes = decoders{
	"AdvanceReassignments": decode[AdvanceReassignments],
	"AllocateProducerIDs":  decode[AllocateProducerIDs],
	"AlterConfigs":         decode[AlterConfigs],
	"AlterISR":             decode[AlterISR],
	"AlterReassignments":   decode[AlterReassignments],
	"CreatePartitions":     decode[CreatePartitions],
	"CreateTopics":         decode[CreateTopics],
	"DeleteTopics":         decode[DeleteTopics],
	"ElectLeaders":         decode[ElectLeaders],
	"ElectUncleanly":       decode[ElectUncleanly],
	"PreferLeaders":        decode[PreferLeaders],
	"FenceBroker":          decode[FenceBroker],
	"InitCluster":          decode[InitCluster],
	"LeaveBroker":          decode[LeaveBroker],
	"RegisterBroker":       decode[RegisterBroker],
	"UpdateFeatures":       decode[UpdateFeatures],
	"UnfenceBroker":        decode[UnfenceBroker],
	"UnregisterBroker":     decode[UnregisterBroker],

	"AlterCredentials":    decode[AlterCredentials],
	"AlterQuotas":         decode[AlterQuotas],
	"CreateACLs":          decode[CreateACLs],
	"CreateToken":         decode[CreateToken],
	"DeleteACLs":          decode[DeleteACLs],
	"PurgeTopics":         decode[PurgeTopics],
	"RemoveExpiredTokens": decode[RemoveExpiredTokens],
	"SetTokenExpiry":      decode[SetTokenExpiry],
	"UndeleteTopic":       decode[UndeleteTopic],

	"AddFirstUsers":      decode[AddFirstUsers],
	"AdvanceLogStarts":   decode[AdvanceLogStarts],
	"AdvanceLocalStarts": decode[AdvanceLocalStarts],
	"BeginRestore":       decode[BeginRestore],
	"ContinueRestore":    decode[ContinueRestore],
	"CommitRemoteLogs":   decode[CommitRemoteLogs],
	"UpdateBucket":       decode[UpdateBucket],

	"AlterMirroredLogs": decode[AlterMirroredLogs],
	"RaiseProducerIDs":  decode[RaiseProducerIDs],

	"MarkReplicasLost":      decode[MarkReplicasLost],
	"SkipBucketGenerations": decode[SkipBucketGenerations],
	"YieldLeaders":          decode[YieldLeaders],

	"DeclareSettings": decode[DeclareSettings],
}

// resultTypes lists all results of commands.
var resultTypes = decoders{
	"AlterConfigsResult":     decode[AlterConfigsResult],
	"BrokerChanged":          decode[BrokerChanged],
	"CreatePartitionsResult": decode[CreatePartitionsResult],
	"CreateTopicsResult":     decode[CreateTopicsResult],
	"DeleteTopicsResult":     decode[DeleteTopicsResult],
	"ISRsAltered":            decode[ISRsAltered],
	"FeaturesUpdated":        decode[FeaturesUpdated],
	"InitializedCluster":     decode[InitializedCluster],
	"LeadersElected":         decode[LeadersElected],
	"LeadersPreferred":       decode[LeadersPreferred],
	"ProducerIDs":            decode[ProducerIDs],
	"ReassignmentsAdvanced":  decode[ReassignmentsAdvanced],
	"ReassignmentsAltered":   decode[ReassignmentsAltered],
	"RegisteredBroker":       decode[RegisteredBroker],
	"UncleanlyElecting":      decode[UncleanlyElecting],

	"ACLsCreated":        decode[ACLsCreated],
	"ACLsDeleted":        decode[ACLsDeleted],
	"CredentialsAltered": decode[CredentialsAltered],
	"QuotasAltered":      decode[QuotasAltered],
	"TokenChanged":       decode[TokenChanged],
	"TokensRemoved":      decode[TokensRemoved],
	"TopicsPurged":       decode[TopicsPurged],

	"FirstUsersAdded":   decode[FirstUsersAdded],
	"LogStartsAdvanced": decode[LogStartsAdvanced],
	"RemoteLogsChanged": decode[RemoteLogsChanged],
	"RestoreAdvanced":   decode[RestoreAdvanced],
	"MirrorChanged":     decode[MirrorChanged],
	"TopicsMirrored":    decode[TopicsMirrored],

	"ReplicasMarkedLost": decode[ReplicasMarkedLost],
}

// EncodeCommand encodes a command for another node. One that is too large is rejected with a *wire.Error.
func EncodeCommand(c Command) ([]byte, error) {
	b, err := encodeEnvelope(commandTypes[typeName(c)] != nil, c)
	if err == nil && len(b) > CommandBytesMax {
		err = wire.Errorf(kerr.InvalidRequest,
			"%s has %d bytes, and the controller takes %d: send several requests", c.Name(), len(b), CommandBytesMax)
	}
	return b, err
}

// DecodeCommand decodes a command from another node. The result does not refer to b. A command of a later release is
// rejected with a *wire.Error.
func DecodeCommand(b []byte) (Command, error) {
	t, err := decodeEnvelope(b)
	if err == nil && t.Refused != nil {
		err = errors.New("it is a refusal")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCommand, err)
	}
	decode := commandTypes[t.Type]
	if decode == nil {
		return nil, wire.Errorf(kerr.UnsupportedVersion,
			"the node that is the active controller does not know the command %.100q: start a later release there", t.Type)
	}
	c, err := decode(t.Body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCommand, err)
	}
	return c.(Command), nil
}

// EncodeResult encodes the outcome of a command: its result, or the *wire.Error that rejected it. Any other err is
// returned as it is.
func EncodeResult(result any, err error) ([]byte, error) {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return json.Marshal(envelope{Refused: refused})
	}
	if err != nil {
		return nil, err
	}
	b, err := encodeEnvelope(resultTypes[typeName(result)] != nil, result)
	if err == nil && len(b) > CommandBytesMax {
		return nil, fmt.Errorf("the result %T has %d bytes, and %d can be sent", result, len(b), CommandBytesMax)
	}
	return b, err
}

// DecodeResult decodes what EncodeResult wrote. The error is a *wire.Error if the command was rejected, and another
// error if b is malformed.
func DecodeResult(b []byte) (any, error) {
	t, err := decodeEnvelope(b)
	if err == nil && t.Refused != nil {
		return nil, t.Refused
	}
	var result any
	if decode := resultTypes[t.Type]; err == nil && decode == nil {
		err = fmt.Errorf("type %.100q is not known", t.Type)
	} else if err == nil {
		result, err = decode(t.Body)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errResult, err)
	}
	return result, nil
}

func encodeEnvelope(known bool, v any) ([]byte, error) {
	if !known {
		return nil, fmt.Errorf("%T cannot be sent to another node", v)
	}
	body, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return json.Marshal(envelope{Type: typeName(v), Body: body})
}

// typeName returns the name of v's type, or "" if it has none.
func typeName(v any) string {
	t := reflect.TypeOf(v)
	if t == nil {
		return ""
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Name()
}

func decodeEnvelope(b []byte) (envelope, error) {
	if len(b) > CommandBytesMax {
		return envelope{}, fmt.Errorf("%d bytes, at most %d", len(b), CommandBytesMax)
	}
	var t envelope
	return t, decodeStrictly(b, &t)
}

func decode[T any](body []byte) (any, error) {
	var v T
	err := decodeStrictly(body, &v)
	return v, err
}

// decodeStrictly decodes exactly one JSON value, and rejects unknown fields.
func decodeStrictly(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows it")
	}
	return nil
}
