package config

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

const (
	// environmentPrefix begins the variables that are ours.
	environmentPrefix = "CHRONIK_"
	// kafkaPrefix begins those of Apache Kafka's image, and bitnamiPrefix those of
	// Bitnami's.
	kafkaPrefix   = "KAFKA_"
	bitnamiPrefix = kafkaPrefix + "CFG_"
	// kafkaSecrets is where Apache Kafka's image has the files of KAFKA_SSL_*_FILENAME and
	// KAFKA_SSL_*_CREDENTIALS.
	kafkaSecrets = "/etc/kafka/secrets/"
)

// configVariable names the file, where --config does not.
const configVariable = environmentPrefix + "CONFIG"

var (
	// serviceLink matches the variables that Kubernetes sets in every pod for each
	// service of its namespace. A service called "chronik" or "kafka" must not stop the
	// broker, nor set its port.
	serviceLink = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_\d+_(TCP|UDP|SCTP)(_.*)?)$`)
	// ofCommandLine matches the variables of the program chronik, which one shell may have for both.
	ofCommandLine = regexp.MustCompile(`^CHRONIK_(BROKERS|PROFILE|PROFILES_FILE)$`)
	// ofImages matches what images, start scripts and Java have for themselves.
	ofImages = regexp.MustCompile(`^(CLUSTER_ID|(CHRONIK|KAFKA)_(.*_)?(VERSION|HOME|OPTS|CLUSTER_ID|JMX_PORT|JMX_HOSTNAME|LOG4J_LOGGERS|LOG4J_ROOT_LOGLEVEL|LOG4J_LOGLEVEL))$`)
)

const variablesReason = "these variables are of images, of Java or of Kubernetes, and no settings"

// Variable is the environment variable of a setting.
func Variable(name string) string {
	return environmentPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "_", "__", "-", "___").Replace(name))
}

// variables are what the environment says.
type variables struct {
	own, kafka layer
	clusterID  string
	// others are no settings, for all that they are called.
	others []string
}

// readEnvironment reads the variables that begin with CHRONIK_ or KAFKA_. An empty one
// counts as not set: that is how a compose file leaves one out.
func readEnvironment(s Surroundings) (variables, error) {
	v := variables{own: make(layer), kafka: make(layer)}
	for _, entry := range slices.Sorted(slices.Values(s.Environ)) {
		variable, text, _ := strings.Cut(entry, "=")
		switch {
		case variable == configVariable || variable == imageVariable || strings.TrimSpace(text) == "":
		case ofCommandLine.MatchString(variable):
		case variable == logLevelVariable && s.inImage(): // imageDefaults reads it
		case variable == clusterIDVariable && isClusterID(text):
			v.clusterID = text
		case strings.HasPrefix(variable, environmentPrefix):
			if err := v.addOwn(variable, text); err != nil {
				return variables{}, err
			}
		case strings.HasPrefix(variable, kafkaPrefix):
			v.addKafkas(variable, text)
		case ofImages.MatchString(variable):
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
	if isNoSetting(variable, name, text) {
		v.others = append(v.others, variable)
		return nil
	}
	if before, ok := v.own[name]; ok && before.Text != text {
		return fmt.Errorf("%s and %s both give %s, and differ; unset one of them", before.Origin, variable, name)
	}
	v.own[name] = value{Text: text, Origin: variable, Rank: fromEnvironment}
	return nil
}

// addKafkas adds a variable of an image of Kafka's.
func (v *variables) addKafkas(variable, text string) {
	rest, bitnamis := strings.CutPrefix(variable, bitnamiPrefix)
	name := settingOf(strings.TrimPrefix(rest, kafkaPrefix))
	given := value{Text: text, Origin: variable, Rank: fromKafkaVariable}
	switch name {
	case "ssl.keystore.filename", "ssl.truststore.filename":
		name, given.Text = strings.TrimSuffix(name, "filename")+"location", path.Join(kafkaSecrets, text)
	case "ssl.key.credentials", "ssl.keystore.credentials", "ssl.truststore.credentials":
		name, given.Text, given.InFile = strings.TrimSuffix(name, "credentials")+"password", path.Join(kafkaSecrets, text), true
	case "opts":
		if file := javaProperty(text, loginFileSetting); file != "" {
			name, given.Text = loginFileSetting, file
		}
	}
	if _, twice := v.kafka[name]; !hasKafkaVariable(name) || isNoSetting(variable, name, text) {
		v.others = append(v.others, variable)
	} else if !twice || !bitnamis { // Bitnami's image puts the other one first
		v.kafka[name] = given
	}
}

// hasKafkaVariable reports whether a variable that begins with KAFKA_ may set a name. Of what
// chronik alone has, those are the protections, but for the cluster port's: a release has passed
// over such variables, and its nodes speak in the clear.
func hasKafkaVariable(name string) bool {
	_, ours := settings.LookupProcess(name)
	return !ours || name == loginFileSetting || isOwnProtection(name) && !strings.HasPrefix(name, "cluster.")
}

// javaProperty finds the value of -Dname=value among Java's options. The last one counts.
func javaProperty(options, name string) (text string) {
	for option := range strings.FieldsSeq(options) {
		if rest, ok := strings.CutPrefix(strings.TrimLeft(option, `"'`), "-D"+name+"="); ok {
			text = strings.Trim(rest, `"'`)
		}
	}
	return text
}

// settingOf is the setting that a variable names, by the rules of Apache Kafka's image: _
// is a dot, __ an underscore and ___ a dash.
func settingOf(variable string) string {
	name := strings.ReplaceAll(strings.ToLower(variable), "_", ".")
	return strings.ReplaceAll(strings.ReplaceAll(name, "...", "-"), "..", "_")
}

// isNoSetting tells the variables of others from settings that are called alike.
func isNoSetting(variable, name, text string) bool {
	_, known := lookup(name)
	_, unused := settings.UnusedReason(name)
	if serviceLink.MatchString(variable) {
		return !known && !unused || strings.HasPrefix(text, "tcp://") || strings.HasPrefix(text, "udp://")
	}
	return !known && !unused && ofImages.MatchString(variable)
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
