package config

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const (
	// environmentPrefix is the prefix of chronik's variables.
	environmentPrefix = "CHRONIK_"
	// kafkaPrefix is the prefix in Apache Kafka's image, and bitnamiPrefix in Bitnami's.
	kafkaPrefix   = "KAFKA_"
	bitnamiPrefix = kafkaPrefix + "CFG_"
	// kafkaSecrets is where Apache Kafka's image has the files of KAFKA_SSL_*_FILENAME and
	// KAFKA_SSL_*_CREDENTIALS.
	kafkaSecrets = "/etc/kafka/secrets/"
)

// configVariable names the configuration file if --config is not given.
const configVariable = environmentPrefix + "CONFIG"

var (
	// serviceLink matches the variables that Kubernetes sets in every pod for each
	// service of its namespace. A service called "chronik" or "kafka" must not stop the
	// broker, nor set its port.
	serviceLink = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_\d+_(TCP|UDP|SCTP)(_.*)?)$`)
	// cliVariables matches the variables of the program chronik, which may be set in the same shell.
	cliVariables = regexp.MustCompile(`^CHRONIK_(BROKERS|PROFILE|PROFILES_FILE)$`)
	// imageVariables matches variables that belong to container images, start scripts and Java.
	imageVariables = regexp.MustCompile(`^(CLUSTER_ID|(CHRONIK|KAFKA)_(.*_)?(VERSION|HOME|OPTS|CLUSTER_ID|JMX_PORT|JMX_HOSTNAME|` +
		`LOG4J_LOGGERS|LOG4J_ROOT_LOGLEVEL|LOG4J_LOGLEVEL))$`)
)

const variablesReason = "these variables belong to container images, Java or Kubernetes, and are not settings"

// Variable returns the environment variable of a setting.
func Variable(name string) string {
	return environmentPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "_", "__", "-", "___").Replace(name))
}

// anyHostVariable ends the name of the variable that, if it is empty, turns the check of host names off.
const anyHostVariable = "_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM"

// variables holds the settings from the environment.
type variables struct {
	own, kafka layer
	clusterID  string
	// others lists variables that look like settings but are not.
	others []string
}

// readEnvironment reads the variables that begin with CHRONIK_ or KAFKA_. An empty one counts as unset, since that is
// how a compose file omits one, unless it is an allowlist, or turns the check of host names off.
func readEnvironment(s Surroundings) (variables, error) {
	v := variables{own: make(layer), kafka: make(layer)}
	for _, entry := range slices.Sorted(slices.Values(s.Environ)) {
		variable, text, _ := strings.Cut(entry, "=")
		switch {
		case variable == configVariable || variable == imageVariable || variable == nodeinfo.StarterVariable:
		case strings.TrimSpace(text) == "" && !allowlistVariables.MatchString(variable) && !strings.HasSuffix(variable, anyHostVariable):
		case cliVariables.MatchString(variable):
		case s.inImage() && isReadInImage(variable):
		case variable == clusterIDVariable && isClusterID(text):
			v.clusterID = text
		case strings.HasPrefix(variable, environmentPrefix):
			if err := v.addOwn(variable, text); err != nil {
				return variables{}, err
			}
		case strings.HasPrefix(variable, kafkaPrefix):
			v.addKafka(variable, text)
		case imageVariables.MatchString(variable):
			v.others = append(v.others, variable)
		}
	}
	return v, nil
}

func (v *variables) addOwn(variable, text string) error {
	name := settingOf(strings.TrimPrefix(variable, environmentPrefix))
	if alias, ok := flagSetting(strings.ReplaceAll(name, ".", "-")); ok {
		name = alias
	}
	if isForeignVariable(variable, name, text) {
		v.others = append(v.others, variable)
		return nil
	}
	if before, ok := v.own[name]; ok && before.Text != text {
		return fmt.Errorf("%s and %s both give %s, and differ; unset one of them", before.Origin, variable, name)
	}
	v.own[name] = value{Text: text, Origin: variable, Rank: fromEnvironment}
	return nil
}

// tokenURLsSetting is a system property in Kafka.
const tokenURLsSetting = "org.apache.kafka.sasl.oauthbearer.allowed.urls"

// addKafka adds a variable of a Kafka image.
func (v *variables) addKafka(variable, text string) {
	rest, bitnamis := strings.CutPrefix(variable, bitnamiPrefix)
	name := settingOf(strings.TrimPrefix(rest, kafkaPrefix))
	given := value{Text: text, Origin: variable, Rank: fromKafkaVariable}
	switch name {
	case "ssl.keystore.filename", "ssl.truststore.filename":
		name, given.Text = strings.TrimSuffix(name, "filename")+"location", path.Join(kafkaSecrets, text)
	case "ssl.key.credentials", "ssl.keystore.credentials", "ssl.truststore.credentials":
		name, given.Text, given.InFile = strings.TrimSuffix(name, "credentials")+"password", path.Join(kafkaSecrets, text), true
	case "opts":
		for _, property := range [...]string{krb5ConfSetting, tokenURLsSetting} {
			if found := jaas.Property(text, property); found != "" {
				v.kafka[property] = value{Text: found, Origin: variable, Rank: fromKafkaVariable}
			}
		}
		if file := jaas.Property(text, loginFileSetting); file != "" {
			name, given.Text = loginFileSetting, file
		}
	}
	if _, twice := v.kafka[name]; !hasKafkaVariable(name) || isForeignVariable(variable, name, text) {
		v.others = append(v.others, variable)
	} else if !twice || !bitnamis { // Bitnami's image lets KAFKA_ override KAFKA_CFG_
		v.kafka[name] = given
	}
}

// hasKafkaVariable reports whether a KAFKA_ variable may set a name. Of chronik's own settings, only the security
// settings may be set that way, except those of the cluster port: an earlier release ignored such variables, so its
// nodes use plaintext.
func hasKafkaVariable(name string) bool {
	_, ours := settings.LookupProcess(name)
	return !ours || name == loginFileSetting || slices.ContainsFunc([]string{"admin.ssl.", "admin.token.", "audit.", "secret."},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// settingOf returns the setting that a variable names, by the rules of Apache Kafka's image: _ is a dot, __ an
// underscore and ___ a dash.
func settingOf(variable string) string {
	name := strings.ReplaceAll(strings.ToLower(variable), "_", ".")
	return strings.ReplaceAll(strings.ReplaceAll(name, "...", "-"), "..", "_")
}

// isForeignVariable reports whether a variable belongs to other software, although its name looks like a setting.
func isForeignVariable(variable, name, text string) bool {
	_, known := lookup(name)
	_, unused := settings.UnusedReason(name)
	if serviceLink.MatchString(variable) {
		return !known && !unused || strings.HasPrefix(text, "tcp://") || strings.HasPrefix(text, "udp://")
	}
	return !known && !unused && imageVariables.MatchString(variable)
}

// lookupEnvironment finds one variable.
func lookupEnvironment(environ []string, variable string) string {
	for _, entry := range environ {
		if name, text, ok := strings.Cut(entry, "="); ok && name == variable {
			return text
		}
	}
	return ""
}
