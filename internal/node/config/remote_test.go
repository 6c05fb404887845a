package config

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestWrongSettingsOfAStore(t *testing.T) {
	f := func(settings, want string) {
		t.Helper()
		u := user{file: "remote.storage." + strings.ReplaceAll(settings, " ", "\nremote.storage.")}
		if _, err := u.load(t); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		hidesCanary(t, u)
	}
	f("url=https://host/bucket", "belongs in remote.storage.endpoint")
	f("url=s3://key:"+canary+"@bucket", "takes no credentials")
	f("url=azblob://c?sig="+canary, "takes no credentials")
	f("url=s3://b endpoint=host:9000", "write https://host")
	f("url=s3://b endpoint=https://key:"+canary+"@host", "without a bucket or credentials")
	f("url=file:///d encryption=AES256", "remote.storage.encryption is set, but cannot apply to file://")
	f("url=s3://b encryption.key.id=k", "needs remote.storage.encryption=aws:kms")
	hidesCanary(t, user{file: "remote.storage.url=s3://b", environ: []string{"AWS_SECRET_ACCESS_KEY=" + canary}})
	refused(t, "remote.storage.endpoint=https://host", "no record would go to an object store")
}

func TestAStoreThatRefusesIsAnError(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]string{dir: "<nil>", filepath.Join(dir, "none"): "cannot be used: there is no directory"} {
		c, err := user{args: []string{"-o", "remote.storage.url=file:///" + strings.TrimPrefix(filepath.ToSlash(path), "/")}}.load(t)
		require.NoError(t, err)
		if _, err := c.Remote.Open(t.Context(), slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v", path, err)
		}
	}
}
