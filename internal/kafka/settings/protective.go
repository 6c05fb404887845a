package settings

import (
	"regexp"
	"strings"
)

// IsProtective reports whether a name is about security, membership or the place of data. Such a setting is applied, or
// the node does not start. It goes by the words of the name, so it also covers other software's settings and variables,
// such as confluent.security.event.logger.enable or KAFKA_TLS_CLIENT_AUTH.
func IsProtective(name string) bool {
	return protectiveWords.MatchString(dots.Replace(strings.ToLower(name)))
}

var protectiveWords = regexp.MustCompile(`(^|\.)(` + strings.Join([]string{
	// Who gets in, and who may do what.
	`m?tls|ssl|sasl|jaas|security|secure|kerberos|krb5|ldap|oauth\w*|oidc|scram|(re)?auth\w*|acls?|rbac|super\.?users?|principals?|audit`,
	`(key|trust)stores?|certificates?|passwords?|secrets?|tokens?|encrypt\w*|fips|policy\.class`,
	// Which cluster the node belongs to.
	`(node|broker|cluster)\.id|process\.roles|peers|voters|quorum\.bootstrap|zookeeper\.connect`,
	// Where data is kept.
	`(log|data)\.?dir(s|ectory|ectories)?|remote\.log\.storage|tier\.(enable|feature|backend)`,
}, "|") + `)(\.|$)`)
