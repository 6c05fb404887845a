package client

import (
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// PrincipalOf returns the principal that a client with these settings is to a cluster. It returns "" if only the cluster
// knows: for a certificate, a token or Kerberos, whose names the cluster maps by its own rules.
func PrincipalOf(values map[string]string) string {
	s := settings(values).inJavasNames()
	switch name := strings.ToUpper(s.get(protocol)); {
	case name == "" || name == "PLAINTEXT":
		return model.AnonymousPrincipal().String()
	case name == "SSL" || s.mechanism() != "PLAIN" && !strings.HasPrefix(s.mechanism(), "SCRAM"):
		return ""
	}
	options, err := s.loginOptions()
	if err != nil || strings.EqualFold(options["tokenauth"], "true") {
		return ""
	}
	return "User:" + options["username"]
}
