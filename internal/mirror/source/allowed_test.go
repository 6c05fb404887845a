package source

import (
	"context"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema/rest"
)

func TestEachURLOfARegistryMustBeAllowed(t *testing.T) {
	a := Allowed{RegistryURLs: []string{"http://a/", "http://b"}}
	for addresses, want := range map[string]bool{"http://a, http://b/": true, "http://a,http://c": false, "http://b/x": false} {
		if err := a.CheckRegistry(addresses); (err == nil) != want || (Allowed{}).CheckRegistry(addresses) != nil {
			t.Errorf("%s: %v", addresses, err)
		}
	}
}

func TestOnlyARegistrysRefusalIsQuoted(t *testing.T) {
	for body, want := range map[string]bool{`{"error": "text"}`: false, `{"error_code": 40401, "message": "text"}`: true} {
		transport := WithoutForeignAnswers(func(context.Context, rest.Request) (rest.Response, error) {
			return rest.Response{Status: 404, Body: []byte(body)}, nil
		})
		if _, err := rest.Get[[]string](t.Context(), transport, "/subjects"); err == nil || strings.Contains(err.Error(), "text") != want {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func TestAnEmptyListAllowsNoRegistry(t *testing.T) {
	if (Allowed{}).CheckRegistry("http://a") != nil || (Allowed{RegistryURLs: []string{}}).CheckRegistry("http://a") == nil {
		t.Error("an unset list must allow all, and an empty one none")
	}
}
