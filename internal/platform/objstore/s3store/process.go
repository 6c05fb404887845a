package s3store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/chronik/chronik/internal/platform/units"
)

// outputBytesMax bounds what is kept of a program's output.
const outputBytesMax = 64 << 10

// processOf returns a profile's credential_process, or "" if it has none, or has credentials that take precedence.
func processOf(file, profile string) string {
	all, err := ini.LoadSources(ini.LoadOptions{PreserveSurroundedQuote: true, IgnoreInlineComment: true}, file)
	if err != nil {
		return "" // the library reads the file too, and fails
	}
	if !all.HasSection(profile) {
		profile = "profile " + profile
	}
	value := func(name string) string { return all.Section(profile).Key(name).String() }
	if value("aws_access_key_id")+value("sso_role_name") != "" {
		return ""
	}
	return value("credential_process")
}

// splitCommand splits a line at the spaces outside of quotes, up to a comment. No shell is involved. A backslash escapes
// only a double quote, or a space outside of quotes, so Windows' paths need no doubling.
func splitCommand(line string) (words []string, ok bool) {
	var word []byte
	var quote byte
	begun := false
	line += " "
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote != '\'' && strings.HasPrefix(line[i:], `\"`), quote == 0 && strings.HasPrefix(line[i:], `\ `):
			i++
			word, begun = append(word, line[i]), true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, begun = c, true
		case quote == 0 && (c == ' ' || c == '\t'):
			if begun {
				words, word, begun = append(words, string(word)), nil, false
			}
		case !begun && (c == '#' || c == ';'):
			return words, len(words) > 0
		default:
			word, begun = append(word, c), true
		}
	}
	return words, !begun && len(words) > 0
}

// output keeps the first outputBytesMax bytes.
type output []byte

func (o *output) Write(p []byte) (int, error) {
	*o = append(*o, p[:min(len(p), outputBytesMax-len(*o))]...)
	return len(p), nil
}

// runProcess gets credentials from a program. The library would do so without a deadline, and without regard to quotes.
// A failure is no refusal, since the program may depend on a service. Errors quote neither arguments nor output.
func runProcess(ctx context.Context, line string) (none credentials.Value, expires time.Time, err error) {
	words, ok := splitCommand(line)
	if !ok {
		return refusal("credential_process has an open quote, or names no program", "correct it in the profile")(ctx)
	}
	var out output
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.WaitDelay = &out, time.Second // an agent that it has started may keep the pipe open
	cancelWithChildren(cmd)
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return none, expires, fmt.Errorf("credential_process %s fails: %w", words[0], cmp.Or(ctx.Err(), err))
	}
	var answer struct {
		Version                                                int
		AccessKeyID, SecretAccessKey, SessionToken, Expiration string
	}
	err = json.Unmarshal(out, &answer)
	until := units.ParseTime(answer.Expiration, time.UTC)
	expires = until.Time
	if err != nil || answer.Expiration != "" && !until.Instant() || answer.Version > 1 || answer.AccessKeyID == "" || answer.SecretAccessKey == "" {
		return none, expires, fmt.Errorf("credential_process %s prints no credentials: it has to print JSON with Version 1, AccessKeyId, "+
			"SecretAccessKey, and optionally SessionToken and an Expiration such as 2030-01-01T00:00:00Z", words[0])
	}
	return credentials.Value{AccessKeyID: answer.AccessKeyID, SecretAccessKey: answer.SecretAccessKey, SessionToken: answer.SessionToken,
		SignerType: credentials.SignatureV4}, expires, nil
}
