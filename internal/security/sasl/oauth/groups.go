package oauth

import (
	"errors"
	"strings"

	"github.com/chronik/chronik/internal/security/acl"
)

// groups returns the groups that a token's claims name. Providers leave the claim out for a user without groups.
// A claim that cannot be read is an error, since the user would escape the ACLs that deny one of its groups.
func (c Config) groups(claims map[string]any) (acl.Claim, error) {
	if c.GroupsClaim == "" {
		return "", nil
	}
	var names []string
	switch claim := lookUp(claims, c.GroupsClaim).(type) {
	case nil:
		// A distributed claim (OpenID Connect Core, 5.6.2). Entra ID sends one for a user with over 200 groups.
		if elsewhere, _ := claims["_claim_names"].(map[string]any); elsewhere[c.GroupsClaim] != nil {
			return "", errors.New("the token only says where to fetch it; have the provider put fewer groups into tokens")
		}
	case string:
		names = strings.Split(claim, c.GroupsDelimiter)
		if c.GroupsDelimiter == "space" { // a setting cannot be blank
			names = strings.Fields(claim)
		}
		for i := range names {
			names[i] = strings.TrimSpace(names[i])
		}
	case []any:
		for _, item := range claim {
			name, ok := item.(string)
			if !ok {
				return "", errors.New("an item of the list is not a string")
			}
			names = append(names, name)
		}
	default:
		return "", errors.New("it is neither a list nor a string")
	}
	return acl.NewClaim(names)
}

// lookUp returns the value at a path such as realm_access.roles, or nil. A dot may also be part of a name, as in
// https://example.com/groups.
func lookUp(object map[string]any, path string) any {
	if value, ok := object[path]; ok {
		return value
	}
	for i := range path {
		if inner, ok := object[path[:i]].(map[string]any); ok && path[i] == '.' {
			if value := lookUp(inner, path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}
