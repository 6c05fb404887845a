package stored

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"uuid"

	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/schema/rest"
)

// GUID names a schema in every context and every registry. It is an MD5, which clients compute too, so equal GUIDs do not
// prove equal schemas.
type GUID [md5.Size]byte

// GUIDOf returns the GUID that Confluent's registry gives a schema's text, references, metadata and rules. It fails if the
// last two are invalid.
func GUIDOf(s *rest.Schema) (GUID, error) {
	c, err := ParseContract(s.Metadata, s.RuleSet)
	if err != nil {
		return GUID{}, err
	}
	return hashOf(s, c, "\x01"), nil
}

// GUIDsOf returns all GUIDs by which records may name a stored version, its own first. With metadata or rules there can be
// two more: Confluent's, and that of release 0.4, which hashed no byte in front of those.
func GUIDsOf(s *rest.Schema) ([]GUID, error) {
	own, err := ParseGUID(s.GUID)
	if err != nil {
		return nil, err
	}
	guids := []GUID{own}
	if len(s.Metadata)+len(s.RuleSet) == 0 { // the usual case, of which a new leader may load millions
		return guids, nil
	}
	if c, err := ParseContract(s.Metadata, s.RuleSet); err == nil && c != (Contract{}) {
		for _, guid := range []GUID{hashOf(s, c, "\x01"), hashOf(s, c, "")} {
			if guid != own {
				guids = append(guids, guid)
			}
		}
	}
	return guids, nil
}

// hashOf hashes a schema with its contract. The marker precedes the metadata and the rules, where they are present.
func hashOf(s *rest.Schema, c Contract, marker string) GUID {
	data := []byte(s.Text)
	add := func(texts ...string) {
		for _, text := range texts {
			data = append(data, text...)
		}
	}
	addSorted := func(values map[string]Scalar) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			add(name, string(values[name]))
		}
	}
	for _, r := range s.References {
		add(r.Name, r.Subject)
		data = binary.BigEndian.AppendUint32(data, uint32(r.Version))
	}
	if m := c.Metadata; m != nil {
		add(marker)
		for _, path := range slices.Sorted(maps.Keys(m.Tags)) {
			add(path)
			add(m.Tags[path]...)
		}
		addSorted(m.Properties)
		add(m.Sensitive...)
	}
	if c.RuleSet != nil {
		add(marker)
	}
	for _, rules := range c.RuleSet.lists() {
		for _, r := range rules {
			add(r.Name, r.Doc, r.Kind, r.Mode, r.Type)
			add(r.Tags...)
			addSorted(r.Params)
			add(r.Expr, r.OnSuccess, r.OnFailure)
			if r.Disabled {
				data = append(data, 1)
			}
		}
	}
	if c.RuleSet != nil {
		add(c.RuleSet.EnableAt)
	}
	return fips.Exempt(func() GUID { return md5.Sum(data) })
}

// ParseGUID is the inverse of String.
func ParseGUID(text string) (g GUID, _ error) {
	if digits := strings.ReplaceAll(text, "-", ""); len(digits) == hex.EncodedLen(len(g)) {
		if _, err := hex.Decode(g[:], []byte(digits)); err == nil {
			return g, nil
		}
	}
	return g, fmt.Errorf("%.50q is no GUID", text)
}

// String returns the GUID as a UUID is written.
func (g GUID) String() string { return uuid.UUID(g).String() }
