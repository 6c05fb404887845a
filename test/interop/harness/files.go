package harness

import (
	"os"

	"github.com/chronik/chronik/test/checks"
)

// ReadFile returns the content of a file.
func (c *Check) ReadFile(path string) string {
	data, err := os.ReadFile(path)
	c.NoError(err)
	return string(data)
}

// WriteFile writes a file that only its owner can read, and returns its path.
func (c *Check) WriteFile(path, content string) string {
	c.NoError(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// WriteSettings writes a properties file that only its owner can read, and returns its path.
func (c *Check) WriteSettings(path string, settings []string) string {
	return c.WriteFile(path, checks.Text(settings))
}
