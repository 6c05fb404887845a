package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/properties"
)

// fileBytesMax bounds a configuration file. Kafka's longest have a few hundred
// lines; whoever names a log or a core dump by mistake should hear so at once.
const fileBytesMax = 1 << 20

// readFile reads a server.properties file.
func readFile(path string) (layer, error) {
	text, err := readText(path)
	if err != nil {
		return nil, fmt.Errorf("configuration file %w", err)
	}
	return parseProperties(filepath.Base(path), text)
}

// readText reads a file of at most fileBytesMax. Errors begin with its name.
func readText(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, openError(path, err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	text, err := io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if err != nil {
		return nil, openError(path, err)
	}
	if len(text) > fileBytesMax {
		return nil, fmt.Errorf("%s is larger than %d bytes; is it the right one?", path, fileBytesMax)
	}
	return text, nil
}

func openError(path string, err error) error {
	if pathError := (*fs.PathError)(nil); errors.As(err, &pathError) {
		err = pathError.Err
	}
	return fmt.Errorf("%s cannot be read: %w", path, err)
}

// parseProperties reads Java's format. ${} is text, as in Kafka's own files.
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
