//go:build unix

package s3store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestCredentialProcess(t *testing.T) {
	const printKeys = `printf '{"Version":1,"AccessKeyId":"%s","SecretAccessKey":"hush","Expiration":"2100-01-01T00:00:00Z"}' "$#:$1"`
	ctx := t.Context()
	f := func(script, arguments, want string) {
		t.Helper()
		program, file := filepath.Join(t.TempDir(), "get keys"), filepath.Join(t.TempDir(), "profiles")
		require.NoError(t, errors.Join(os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700),
			os.WriteFile(file, []byte("[profile p]\ncredential_process = \""+program+`" `+arguments), 0o600)))
		got, expires, err := fromFile(file, "p", nil)(ctx)
		if got.AccessKeyID != want || want != "" && expires.Year() != 2100 ||
			want == "" && (!objstore.Transient(err) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%s %s: got %q, %v", script, arguments, got.AccessKeyID, err)
		}
	}
	f(printKeys, "", "0:")
	f(printKeys, `"a #b;" ""`, "2:a #b;")
	f(printKeys, `--name='a b'\ $HOME # a comment`, "1:--name=a b $HOME")
	f(printKeys+"; exit 1", "hush", "")
	f("echo hush; echo hush >&2", "", "")
	ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	f("sleep 3600; "+printKeys, "", "")
}
