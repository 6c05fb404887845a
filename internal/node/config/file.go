package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/platform/properties"
)

// fileBytesMax limits a configuration file. Kafka's longest have a few hundred lines, and naming a log or a core dump
// by mistake should fail at once.
const fileBytesMax = 1 << 20

// readFile reads a server.properties file.
func readFile(path string) (layer, error) {
	text, err := readText(path, plaintext.DecodeProperties)
	if err != nil {
		return nil, fmt.Errorf("configuration file %w", err)
	}
	return parseProperties(filepath.Base(path), text)
}

// readText reads a text file of at most fileBytesMax, and converts it to UTF-8. Errors begin with its name.
func readText(path string, decode func([]byte) ([]byte, error)) ([]byte, error) {
	text, err := bounded.ReadFile(path, fileBytesMax)
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("%s is %w; is it the right one?", path, err)
	}
	if err != nil {
		return nil, openError(path, err)
	}
	if text, err = decode(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

func openError(path string, err error) error {
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err
	}
	return fmt.Errorf("%s cannot be read: %w", path, err)
}

// parseProperties parses Java's properties format. ${} is plain text, as in Kafka.
func parseProperties(file string, text []byte) (layer, error) {
	all, err := properties.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("configuration file %s: %w", file, err)
	}
	l := make(layer, len(all))
	for _, p := range all {
		l[p.Name] = value{Text: p.Value, Origin: fmt.Sprintf("%s:%d", file, p.Line), Rank: fromFile}
	}
	return l, nil
}
