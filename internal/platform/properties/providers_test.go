package properties

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProvidersFillInWhatTheirAllowlistsAllow(t *testing.T) {
	root := t.TempDir()
	allowed, other := filepath.Join(root, "a"), filepath.Join(root, "ab")
	for _, dir := range []string{allowed, other} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "f"), []byte("key=one\nkey=sesame\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(filepath.Join(other, "f"), filepath.Join(allowed, "link")); err != nil {
		t.Skip(err)
	}
	p := NewProviders(map[string]string{
		"config.providers":           "env, file,dir,vault",
		"config.providers.env.class": providerPackage + "EnvVarConfigProvider", "config.providers.env.param.allowlist.pattern": "MY_.*",
		"config.providers.file.class": providerPackage + "FileConfigProvider", "config.providers.file.param.allowed.paths": "/none," + allowed,
		"config.providers.dir.class": providerPackage + "DirectoryConfigProvider", "config.providers.dir.param.allowed.paths": allowed,
		"config.providers.vault.class": "com.example.Vault",
	}, []string{"MY_A=1", "MY_B=${env:MY_A}", "NOT_MY_A=sesame"})
	paths := strings.NewReplacer("ALLOWED", allowed, "OTHER", other)
	for text, want := range map[string]string{
		"${env:MY_A}-${env:MY_B}-${x:y}-${z}": "1-${env:MY_A}-${x:y}-${z}",
		"${file:ALLOWED/f:key}":               "sesame",
		"${dir:ALLOWED:f}":                    "key=one\nkey=sesame\n",
	} {
		if got, err := p.Fill(paths.Replace(text)); got != want || err != nil {
			t.Errorf("%s is %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"${env:NOT_MY_A}":             "allowlist.pattern does not allow",
		"${env:MY_C}":                 "not set",
		"${file:ALLOWED/f:none}":      "no such key",
		"${file:ALLOWED/none:key}":    "cannot be read",
		"${file:OTHER/f:key}":         "allowed.paths does not allow",
		"${file:ALLOWED/../ab/f:key}": "allowed.paths does not allow",
		"${dir:ALLOWED:link}":         "allowed.paths does not allow",
		"${dir:ALLOWED:../ab/f}":      "directly in that directory",
		"${vault:a:b}":                "com.example.Vault, and chronik runs no Java classes",
	} {
		if _, err := p.Fill(paths.Replace(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestAnEmptyAllowlistAllowsNothing(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "f"), []byte("key=1"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ class, param, text string }{
		{"EnvVarConfigProvider", "allowlist.pattern", "${p:A}"},
		{"FileConfigProvider", "allowed.paths", "${p:" + filepath.Join(dir, "f") + ":key}"},
		{"DirectoryConfigProvider", "allowed.paths", "${p:" + dir + ":f}"},
	} {
		if strings.Count(c.text, ":") > 2 {
			continue // a path with a drive letter
		}
		settings := map[string]string{"config.providers": "p", "config.providers.p.class": providerPackage + c.class}
		if _, err := NewProviders(settings, []string{"A=1"}).Fill(c.text); err != nil {
			t.Errorf("%s without an allowlist: %v", c.class, err)
		}
		for _, empty := range []string{"", " ", ","} {
			settings["config.providers.p.param."+c.param] = empty
			if _, err := NewProviders(settings, []string{"A=1"}).Fill(c.text); err == nil || !strings.Contains(err.Error(), c.param) {
				t.Errorf("%s with %q: %v", c.class, empty, err)
			}
		}
	}
}
