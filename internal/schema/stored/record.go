package stored

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/schema/rest"
)

// The kinds that only other registries write. An entry of theirs stands for changes of several others: see Fold.
const (
	// kindDeleteSubject soft-deletes a subject's versions up to the entry's.
	kindDeleteSubject Kind = "DELETE_SUBJECT"
	// kindClearSubject removes the soft-deleted versions of a scope.
	kindClearSubject Kind = "CLEAR_SUBJECT"
)

// kindAssociation ties a topic to a subject in Confluent's registry. It is one of the other kinds.
const kindAssociation Kind = "ASSOC"

// ErrOtherKind is Decode's error for a record that is no part of the state, such as NOOP, or is of a kind that is not known.
var ErrOtherKind = errors.New("the record is of another kind")

type recordKey struct {
	Kind    Kind    `json:"keytype"`
	Subject *string `json:"subject"`
	Version int32   `json:"version,omitempty"`
	Magic   int     `json:"magic"`
}

// settingValue is the value of any record but a schema's.
type settingValue struct {
	Subject string `json:"subject,omitempty"`
	Config
	Mode      Mode   `json:"mode,omitempty"`
	HighestID int32  `json:"id,omitempty"`
	Restores  int32  `json:"restores,omitempty"`
	Seed      uint64 `json:"seed,omitempty"`
	Followed  string `json:"reason,omitempty"`
	Version   int32  `json:"version,omitempty"`
}

// Encode returns the record of an entry. The value is nil if the entry is Removed. Its JSON fields must be valid.
func Encode(e Entry) (key, value []byte) {
	k := recordKey{Kind: e.Kind, Version: e.Version}
	if e.Subject != "" {
		k.Subject = &e.Subject
	}
	if e.Kind == KindSchema {
		k.Magic = 1
	}
	switch {
	case e.Removed:
	case e.Kind == KindSchema:
		value = marshal(e.Schema)
	default:
		v := settingValue{
			Subject: e.Subject, Mode: e.Mode, HighestID: e.HighestID, Restores: e.Restores, Seed: e.Seed, Followed: e.Followed,
		}
		if e.Config != nil {
			v.Config = *e.Config
		}
		value = marshal(v)
	}
	return marshal(k), value
}

// marshal is json.Marshal for values that have an encoding. It does not escape for HTML, which would take six bytes for one.
func marshal(value any) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		panic(fmt.Sprintf("stored: encode %T: %v", value, err))
	}
	return b.Bytes()[:b.Len()-1]
}

// Decode is the inverse of Encode. The entry shares no memory with the record. To read another registry's topic, use Fold.
func Decode(key, value []byte) (Entry, error) {
	var k recordKey
	if err := json.Unmarshal(key, &k); err != nil || k.Kind == "" {
		return Entry{}, fmt.Errorf("the key %.100q is not that of a schema registry", key)
	}
	e := Entry{Kind: k.Kind, Version: k.Version, Removed: value == nil}
	if k.Subject != nil {
		e.Subject = Canonical(*k.Subject)
	}
	var v settingValue
	var target any = &v
	switch e.Kind {
	case KindSchema:
		if !e.Removed {
			e.Schema = new(rest.Schema)
			target = e.Schema
		}
	case KindConfig, KindMode, KindHighestID, KindFollowed, kindDeleteSubject, kindClearSubject:
	default:
		return e, fmt.Errorf("%w: %.50q", ErrOtherKind, e.Kind)
	}
	if e.Removed {
		return e, nil
	}
	if e.Kind == KindSchema {
		if others, text, ok := cutText(value); ok && json.Unmarshal(others, e.Schema) == nil {
			e.Schema.Subject, e.Schema.Version, e.Schema.Text = e.Subject, e.Version, text
			return e, nil
		}
		*e.Schema = rest.Schema{}
	}
	if err := json.Unmarshal(value, target); err != nil {
		return e, fmt.Errorf("the value of %.200q: %w", key, err)
	}
	switch e.Kind {
	case KindSchema:
		e.Schema.Subject, e.Schema.Version = e.Subject, e.Version
	case KindConfig:
		e.Config = &v.Config
	case kindDeleteSubject:
		e.Version = v.Version
	default:
		e.Mode, e.HighestID, e.Restores, e.Followed = v.Mode, v.HighestID, v.Restores, v.Followed
		e.Seed = v.Seed
	}
	return e, nil
}
