package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

// tokenURLsSetting is a system property in Kafka.
const tokenURLsSetting = "org.apache.kafka.sasl.oauthbearer.allowed.urls"

// hasJavaOptions reports whether Kafka's start script, or Java itself, takes options from a variable. Outside the image, one
// without Kafka's prefix may be meant for any program.
func (s Surroundings) hasJavaOptions(variable string) bool {
	return slices.Contains([]string{"KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS"}, variable) ||
		s.inImage() && slices.Contains([]string{"EXTRA_ARGS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"}, variable)
}

// javaSecurity lists the system properties that decide whom a broker trusts, with what chronik has in their place.
var javaSecurity = [...]struct {
	properties *regexp.Regexp
	instead    string
}{
	{regexp.MustCompile(`-D(javax\.net\.ssl\.\w+)`), "name the stores in ssl.keystore.location and ssl.truststore.location, " +
		"and the authorities for outgoing connections in the variable SSL_CERT_FILE"},
	{regexp.MustCompile(`-D(jdk\.tls\.[\w.]+|https\.(protocols|cipherSuites))`), "restrict TLS with ssl.enabled.protocols and ssl.cipher.suites"},
	{regexp.MustCompile(`-D(com\.sun\.net\.ssl\.checkRevocation|com\.sun\.security\.enableCRLDP|ocsp\.enable)=(?i:true)`),
		"shut out the users of revoked certificates with ACLs"},
	{regexp.MustCompile(`-D(java\.security\.krb5\.(realm|kdc))`), "name a file in -Djava.security.krb5.conf"},
	{regexp.MustCompile(`-D(java\.security\.(properties|policy)|jdk\.(certpath|security)\.[\w.]+|` +
		`org\.apache\.kafka\.(sasl\.oauthbearer\.allowed\.files|automatic\.config\.providers))`),
		"restrict TLS with ssl.enabled.protocols and ssl.cipher.suites, and access to files with the container's mounts"},
}

// addJavaOptions adds the system properties that are settings in chronik, and refuses the others that are about security.
func (v *variables) addJavaOptions(variable, text string) error {
	for _, kind := range javaSecurity {
		if m := kind.properties.FindStringSubmatch(text); m != nil {
			return fmt.Errorf("%s has -D%s, which only Java applies: leave it out, and %s", variable, m[1], kind.instead)
		}
	}
	used := false
	for _, property := range [...]string{loginFileSetting, krb5ConfSetting, tokenURLsSetting} {
		if found := jaas.Property(text, property); found != "" {
			used = true
			if err := v.kafka.add(property, value{Text: found, Origin: variable, Rank: fromKafkaVariable}); err != nil {
				return err
			}
		}
	}
	if !used && strings.HasPrefix(variable, kafkaPrefix) {
		v.others = append(v.others, variable)
	}
	return nil
}
