package manifest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// listsMax bounds how deeply lists of resources are nested.
const listsMax = 16

// readResource reads a Kubernetes resource. list is the one that has it, if any: the items of a SecretList need no kind.
func (r *reader) readResource(f, list fields, depth int) {
	kind, version := f.get("kind").text(), f.get("apiVersion")
	if kind == "" && depth > 0 {
		kind, version = strings.TrimSuffix(list.get("kind").text(), "List"), list.get("apiVersion")
	}
	metadata, isList := f.get("metadata").fields(), slices.ContainsFunc(f.all, func(n node) bool { return n.name == "items" })
	isStrimzi := strings.HasPrefix(version.text(), "kafka.strimzi.io/")
	isApplied := strings.EqualFold(kind, "KafkaTopic") || strings.EqualFold(kind, "KafkaUser")
	switch {
	case kind == "":
		f.need("kind")
	case isList && depth == listsMax:
		f.failf("lists are nested more than %d deep, or an anchor includes itself", listsMax)
	case isList:
		for _, item := range f.get("items").items() {
			r.readResource(item.fields(), f, depth+1)
		}
	case kind == "Secret":
		r.strimzi.secrets.add(f, metadata)
	case kind == "Kustomization":
		r.skipKustomization(f)
	case !isApplied && isStrimzi && settings.Nearest(kind, slices.Values([]string{"KafkaTopic", "KafkaUser"})) != "":
		f.get("kind").failf("Strimzi has no kind %.100q; did you mean KafkaTopic or KafkaUser?", kind)
	case !isApplied:
		r.Notef("%s: the %.100s is skipped; only KafkaTopic and KafkaUser are applied.", f.at(), kind)
	case !isStrimzi:
		version.failf("this %s is not Strimzi's, whose apiVersion begins with kafka.strimzi.io/", kind)
	case !r.selects(metadata):
	case strings.EqualFold(kind, "KafkaTopic"):
		r.readKafkaTopic(f.fields("apiVersion", "kind", "metadata", "spec", "status"), metadata)
	default:
		r.readKafkaUser(f.fields("apiVersion", "kind", "metadata", "spec", "status"), metadata)
	}
}

// isKustomization reports whether a file is Kustomize's, which needs no kind.
func isKustomization(path string) bool {
	return slices.Contains([]string{"kustomization.yaml", "kustomization.yml", "Kustomization"}, filepath.Base(path))
}

// skipKustomization skips a kustomization, unless the files beside it would say something else without it.
func (r *reader) skipKustomization(f fields) {
	const remedy = "kubectl kustomize DIRECTORY | chronik apply -"
	for _, name := range []string{"patches", "patchesJson6902", "patchesStrategicMerge", "replacements", "namePrefix", "nameSuffix", "transformers"} {
		if field := f.get(name); len(field.items()) > 0 {
			field.failf("%s changes the resources, which only Kustomize does; run %s", name, remedy)
		}
	}
	r.Notef("%s: the kustomization is skipped. To apply just what it lists, run %s", f.at(), remedy)
}

// isResourceJSON reports whether a text begins with a Kubernetes resource. Other JSON files in a directory are schemas.
func isResourceJSON(text []byte) bool {
	var resource struct{ APIVersion, Kind string }
	return json.NewDecoder(bytes.NewReader(text)).Decode(&resource) == nil && resource.APIVersion != "" && resource.Kind != ""
}

// separateJSON makes YAML documents of JSON objects that follow each other, as jq prints them. It keeps any other text.
func separateJSON(text []byte) []byte {
	var separated []byte
	for rest := text; ; {
		object := bytes.TrimLeft(rest, " \t\n")
		if len(object) == 0 {
			return separated
		}
		decoder := json.NewDecoder(bytes.NewReader(object))
		if object[0] != '{' || decoder.Decode(new(json.RawMessage)) != nil {
			return text
		}
		lines := bytes.Count(rest[:len(rest)-len(object)], []byte("\n"))
		if len(separated) > 0 {
			lines = max(lines, 1)
		}
		separated = append(append(separated, strings.Repeat("\n", lines)+"--- "...),
			jsonString.ReplaceAllFunc(object[:decoder.InputOffset()], requote)...)
		rest = object[decoder.InputOffset():]
	}
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// requote gives a JSON string Go's escapes, which YAML has too. The YAML library refuses \/, surrogates and some characters.
func requote(quoted []byte) []byte {
	var text string
	_ = json.Unmarshal(quoted, &text) // it is part of valid JSON
	return strconv.AppendQuote(nil, text)
}

// home is where a resource belongs. Either part may be unknown.
type home struct{ namespace, cluster string }

func homeOf(metadata fields) home {
	return home{metadata.get("namespace").value(), metadata.get("labels").fields().get(clusterLabel).value()}
}

// secret is a Secret among the files.
type secret struct {
	fields
	home
	user string // the KafkaUser for which Strimzi has generated it, or ""
}

// secrets finds Secrets by their names, and by their users.
type secrets struct{ byName, byUser map[string][]secret }

func (all *secrets) add(f, metadata fields) {
	if all.byName == nil {
		all.byName, all.byUser = map[string][]secret{}, map[string][]secret{}
	}
	s, name := secret{fields: f, home: homeOf(metadata)}, metadata.need("name").text()
	if labels := metadata.get("labels").fields(); labels.get("strimzi.io/kind").value() == "KafkaUser" {
		s.user = labels.get("app.kubernetes.io/instance").value()
	}
	for _, item := range metadata.get("ownerReferences").items() { // a label has only the start of a long name
		if owner := item.fields(); owner.get("kind").value() == "KafkaUser" {
			s.user = owner.get("name").value()
		}
	}
	all.byName[name], all.byUser[s.user] = append(all.byName[name], s), append(all.byUser[s.user], s)
}

// choose returns the Secret for a resource: none of another cluster, and one of its namespace if there is one.
func (h home) choose(candidates []secret) (_ secret, found bool) {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(s secret) bool {
		return !s.count() || s.cluster != "" && h.cluster != "" && s.cluster != h.cluster
	})
	if slices.ContainsFunc(candidates, func(s secret) bool { return s.namespace == h.namespace }) {
		candidates = slices.DeleteFunc(candidates, func(s secret) bool { return s.namespace != h.namespace })
	}
	if len(candidates) == 0 {
		return secret{}, false
	}
	if len(candidates) > 1 {
		candidates[1].failf("this Secret and that at %s are for the same user; leave one out", candidates[0].at())
	}
	return candidates[0], true
}

// password returns the value of a key.
func (s secret) password(key string) string {
	if plain := s.get("stringData").fields().get(key); plain.given() {
		return plain.text()
	}
	encoded := s.get("data").fields().need(key)
	password, err := base64.StdEncoding.DecodeString(encoded.text())
	if err != nil {
		encoded.failf("%.100s is not base64", key)
	}
	return string(password)
}
