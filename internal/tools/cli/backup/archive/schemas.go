package archive

import (
	"bytes"
	"encoding/json"

	"github.com/chronik/chronik/internal/schema/stored"
)

const (
	schemasName = "schemas.json"
	// schemasBytesMax has room for the largest registry, with JSON's escapes.
	schemasBytesMax = 3 << 30
)

// SchemasFile describes the file with the entries of the schema registry.
type SchemasFile struct {
	SHA256   string `json:"sha256"`
	Versions int    `json:"versions"`
	// SomeTopics is set if the backup is of named topics. The file has all subjects even so.
	SomeTopics bool `json:"some_topics,omitempty"`
	// Missing says what the user who made the backup could not read.
	Missing []string `json:"missing,omitempty"`
}

// WriteSchemas writes and fsyncs the file, and returns its SHA-256.
func (d Dir) WriteSchemas(entries []stored.Entry) (string, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(entries); err != nil {
		return "", err
	}
	return d.writeJSON(schemasName, text.Bytes(), schemasBytesMax)
}

// ReadSchemas reads and checks the file that a manifest describes.
func (d Dir) ReadSchemas(want SchemasFile) (entries []stored.Entry, err error) {
	err = d.readJSON(schemasName, want.SHA256, schemasBytesMax, &entries)
	return entries, err
}
