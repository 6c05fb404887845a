package interop

import "os"

func (c *check) readFile(path string) string {
	data, err := os.ReadFile(path)
	c.NoError(err)
	return string(data)
}

// writeFile writes a file that only its owner can read, and returns its path.
func (c *check) writeFile(path, content string) string {
	c.NoError(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// writeSettings writes a file that its owner alone reads, and returns its path.
func (c *check) writeSettings(path string, settings []string) string {
	return c.writeFile(path, text(settings))
}
