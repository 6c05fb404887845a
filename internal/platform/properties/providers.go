package properties

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

const (
	// providersSetting lists the providers by name, and begins the names of their settings.
	providersSetting = "config.providers"
	providerPackage  = "org.apache.kafka.common.config.provider."
	// providedBytesMax bounds a file that a provider reads, and what it adds to one value.
	providedBytesMax = 1 << 20
)

// placeholder matches ${provider:key} and ${provider:path:key}.
var placeholder = regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)

// Providers fills in placeholders as Kafka's config providers for files, directories and the environment do (KIP-297,
// KIP-632, KIP-887, KIP-993). The zero value has no provider.
type Providers struct {
	declared map[string]map[string]string // by provider: its settings, such as class and param.allowed.paths
	environ  []string
}

// NewProviders returns the providers that config.providers declares among settings.
func NewProviders(settings map[string]string, environ []string) Providers {
	p := Providers{declared: make(map[string]map[string]string), environ: environ}
	for name := range strings.SplitSeq(settings[providersSetting], ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		p.declared[name] = make(map[string]string)
		for setting, value := range settings {
			if own, ok := strings.CutPrefix(setting, providersSetting+"."+name+"."); ok {
				p.declared[name][own] = strings.TrimSpace(value)
			}
		}
	}
	return p
}

// Owns reports whether a setting belongs to one of the providers.
func (p Providers) Owns(setting string) bool {
	for name := range p.declared {
		if strings.HasPrefix(setting, providersSetting+"."+name+".") {
			return true
		}
	}
	return false
}

// Refers reports whether a text has a placeholder of one of the providers.
func (p Providers) Refers(text string) bool {
	return slices.ContainsFunc(placeholder.FindAllStringSubmatch(text, -1), func(found []string) bool { return p.declared[found[1]] != nil })
}

// Fill replaces the placeholders of the providers, once. Other ${} are plain text, as in Kafka. A placeholder without a
// value is an error; Kafka would leave it, and so make it a password. No error contains a provided value.
func (p Providers) Fill(text string) (string, error) {
	var failure error
	room := providedBytesMax
	filled := placeholder.ReplaceAllStringFunc(text, func(whole string) string {
		found := placeholder.FindStringSubmatch(whole)
		if p.declared[found[1]] == nil || failure != nil {
			return whole
		}
		value, err := p.provide(found[1], found[2], found[3])
		room -= len(value)
		if room < 0 {
			err = fmt.Errorf("the value would have more than %d bytes", providedBytesMax)
		}
		if err != nil {
			failure = fmt.Errorf("%s: %w", whole, err)
		}
		return value
	})
	if failure != nil {
		return "", failure
	}
	return filled, nil
}

func (p Providers) provide(name, path, key string) (string, error) {
	own, prefix := p.declared[name], providersSetting+"."+name+"."
	allowlistIn := func(param string) allowlist {
		value, given := own[param]
		return allowlist{prefix + param, value, given}
	}
	allowed := allowlistIn("param.allowed.paths")
	switch class := own["class"]; class {
	case providerPackage + "FileConfigProvider":
		return allowed.property(path, key)
	case providerPackage + "DirectoryConfigProvider":
		if key != filepath.Base(key) || path == "" {
			return "", errors.New("write it as ${provider:directory:file}, with the name of a file directly in that directory")
		}
		text, err := allowed.read(path, key)
		return string(text), err
	case providerPackage + "EnvVarConfigProvider":
		if path != "" {
			return "", errors.New("a variable has no path; write it as ${provider:VARIABLE}")
		}
		return allowlistIn("param.allowlist.pattern").variable(p.environ, key)
	case "":
		return "", fmt.Errorf("%sclass is not set", prefix)
	default:
		return "", fmt.Errorf("%sclass is %s, and chronik runs no Java classes; use FileConfigProvider, DirectoryConfigProvider or "+
			"EnvVarConfigProvider of %s", prefix, class, strings.TrimSuffix(providerPackage, "."))
	}
}

// allowlist is the setting that limits a provider. It allows everything if it is not given, and nothing if it is empty.
type allowlist struct {
	setting, value string
	given          bool
}

func (a allowlist) refusal(what string) error {
	if a.value == "" {
		return fmt.Errorf("%s is empty, and so allows no %s; fill it in, or remove it to allow all", a.setting, what)
	}
	return fmt.Errorf("%s does not allow that %s", a.setting, what)
}

func (a allowlist) variable(environ []string, name string) (string, error) {
	pattern, err := regexp.Compile("^(?:" + a.value + ")$")
	if err != nil {
		return "", fmt.Errorf("%s: %w", a.setting, err)
	}
	if a.given && !pattern.MatchString(name) {
		return "", a.refusal("variable")
	}
	for _, entry := range environ {
		if variable, value, _ := strings.Cut(entry, "="); variable == name {
			return value, nil
		}
	}
	return "", errors.New("the variable is not set")
}

func (a allowlist) property(path, key string) (string, error) {
	if path == "" {
		return "", errors.New("write it as ${provider:file:key}")
	}
	text, err := a.read(path, "")
	if err != nil {
		return "", err
	}
	all, err := Parse(text)
	if notText, ok := errors.AsType[*plaintext.LineError](err); ok {
		return "", notText
	} else if err != nil {
		return "", errors.New("the file is not in the format of properties") // err may quote it
	}
	for _, p := range slices.Backward(all) {
		if p.Name == key {
			return p.Value, nil
		}
	}
	return "", errors.New("the file has no such key")
}

// read returns the content of the file at path, or of the one called name in that directory.
func (a allowlist) read(path, name string) ([]byte, error) {
	file := filepath.Join(path, name)
	if !a.covers(file) {
		return nil, a.refusal("path")
	}
	info, err := os.Stat(file)
	if err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	text, err := bounded.ReadFile(file, providedBytesMax)
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	if err != nil {
		return nil, fmt.Errorf("the file cannot be read: %w", err)
	}
	return text, nil
}

// covers reports whether a file is below one of the allowed paths, after symbolic links are followed in both.
func (a allowlist) covers(file string) bool {
	return !a.given || slices.ContainsFunc(strings.Split(a.value, ","), func(allowed string) bool {
		allowed = strings.TrimSpace(allowed)
		target, err := filepath.EvalSymlinks(file)
		if err != nil { // reading it will fail too, and say why
			return isBelow(allowed, file)
		}
		root, err := filepath.EvalSymlinks(allowed)
		return err == nil && isBelow(root, target)
	})
}

func isBelow(root, path string) bool {
	below, err := filepath.Rel(root, path)
	return err == nil && filepath.IsAbs(root) && filepath.IsLocal(below)
}
