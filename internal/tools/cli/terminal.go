package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/platform/printable"
)

// secretBytesMax bounds a password or a token.
const secretBytesMax = 4 << 10

// IsTerminal reports whether one of an Env's streams is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// colours reports whether output to w should be coloured.
func colours(w io.Writer) bool {
	return IsTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Confirm asks a yes/no question on the terminal, unless --yes was given. It puts the cluster's name before the question,
// and returns nil if the user agrees.
func (e *Env) Confirm(question string) error {
	if e.flags.yes {
		return nil
	}
	cluster, err := e.target()
	if err != nil {
		return err
	}
	if e.cluster.open != nil { // of several addresses, the one that has answered
		cluster.Brokers = e.cluster.open.Seeds
	}
	return e.confirm(fmt.Sprintf("Cluster %s: %s", cluster, question))
}

func (e *Env) confirm(question string) error {
	if !IsTerminal(e.In) {
		return fmt.Errorf("%s Nothing is changed, since there is no terminal to ask on: confirm with --yes", question)
	}
	answer, err := e.ask(question+" [y/N] ", func() ([]byte, error) { return bufio.NewReader(e.In).ReadBytes('\n') })
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("not confirmed, so nothing is changed")
	}
	return nil
}

// ConfirmList is like Confirm, but first lists the items that the question is about.
func (e *Env) ConfirmList(lines []string, question string) error {
	if !e.flags.yes {
		for _, line := range lines {
			e.Notef("  %s", printable.Text(line))
		}
	}
	return e.Confirm(question)
}

// ask prints a prompt, and waits until read returns or the user presses Ctrl+C, which does not interrupt read itself.
func (e *Env) ask(prompt string, read func() ([]byte, error)) (string, error) {
	if _, err := io.WriteString(e.Err, printable.Text(prompt)); err != nil {
		return "", err
	}
	var answer []byte
	done := make(chan error, 1)
	go func() {
		var err error
		answer, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return string(answer), err
	case <-e.interrupted:
		return "", context.Canceled
	}
}

// Password reads a password from file (--password-file). Without a file it prompts twice on a terminal, or else reads
// In. No flag takes a password directly, because other users can see a process's arguments.
func (e *Env) Password(file string) (string, error) {
	if file != "" && file != "-" {
		return ReadSecretFile("--password-file", file)
	}
	in, ok := e.In.(*os.File)
	if !ok || !IsTerminal(in) {
		return readSecret("the password on standard input", e.In)
	}
	fd := int(in.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer term.Restore(fd, before) //nolint:errcheck // after Ctrl+C the echo is still off, and there is no other way to try
	var typed [2]string
	for i, prompt := range [...]string{"Password: ", "Again: "} {
		typed[i], err = e.ask(prompt, func() ([]byte, error) { return term.ReadPassword(fd) })
		e.Notef("")
		if err != nil {
			return "", err
		}
	}
	if typed[0] != typed[1] {
		return "", errors.New("the two passwords differ")
	}
	return readSecret("the password", strings.NewReader(typed[0]))
}

// ReadSecretFile reads a password or token of one line. flag says in errors what has named the file.
func ReadSecretFile(flag, path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	return readSecret(flag+" "+path, f)
}

// readSecret reads a password or token of one line. what names its source in errors.
func readSecret(what string, r io.Reader) (string, error) {
	text, err := bounded.ReadAll(r, secretBytesMax)
	if err == nil {
		text, err = plaintext.Decode(text)
	}
	if err != nil && !errors.Is(err, bounded.ErrTooLarge) {
		return "", fmt.Errorf("%s: %w", what, err)
	}
	secret, rest, _ := strings.Cut(strings.TrimLeft(string(text), "\n"), "\n")
	if secret == "" || strings.TrimSpace(rest) != "" {
		return "", fmt.Errorf("%s must be one line of 1 to %d bytes", what, secretBytesMax)
	}
	return secret, nil
}
