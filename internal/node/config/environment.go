package config

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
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
	imageVariables = regexp.MustCompile(`^(CLUSTER_ID|(CHRONIK|KAFKA)_(.*_)?(VERSION|HOME|OPTS|CLUSTER_ID|` +
		`LOG4J_LOGGERS|LOG4J_ROOT_LOGLEVEL|LOG4J_LOGLEVEL)|KAFKA_(JMX_.*|CLIENT_SASL_MECHANISM|(HEAP_OPTS|KRAFT_VERSION)_FILE|` +
		`ZOOKEEPER_(PROTOCOL|USER|PASSWORD|TLS_|SASL_).*))$`)
	// dataVariables matches the variables with which the scripts of other images name the place of data.
	dataVariables = regexp.MustCompile(`^KAFKA_(DATA|DATA_DIR|VOLUME_DIR|LOGS_DIRS)$`)
	// scriptVariables matches the variables whose value other images run or pass to Kafka. The start script of chronik's image
	// removes those that it has applied.
	scriptVariables = regexp.MustCompile(`^(CUSTOM_INIT_SCRIPT|KAFKA_(EXTRA_FLAGS|\w+_COMMAND))$`)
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
	// others lists variables that look like settings but are not.
	others []string
}

// readEnvironment reads the variables that begin with CHRONIK_ or KAFKA_. An empty one counts as unset, since that is
// how a compose file omits one, unless it is an allowlist, or turns the check of host names off.
func readEnvironment(s Surroundings) (variables, error) {
	v := variables{own: make(layer), kafka: make(layer)}
	for _, entry := range slices.Sorted(slices.Values(s.Environ)) {
		variable, text, _ := strings.Cut(entry, "=")
		var err error
		switch {
		case variable == configVariable || variable == imageVariable || variable == nodeinfo.StarterVariable:
		case strings.TrimSpace(text) == "" && !allowlistVariables.MatchString(variable) && !strings.HasSuffix(variable, anyHostVariable):
		case cliVariables.MatchString(variable):
		case s.inImage() && isReadInImage(variable):
		case slices.Contains(clusterIDVariables[:], variable) && isClusterID(text):
		case s.inImage() && scriptVariables.MatchString(variable):
			err = fmt.Errorf("%s may change any setting, and chronik does not apply it: leave it out, and give its settings as KAFKA_ variables", variable)
		case s.inImage() && dataVariables.MatchString(variable):
			err = fmt.Errorf("%s does not say where chronik keeps its data: leave it out, and name the directory in KAFKA_LOG_DIRS", variable)
		case s.hasJavaOptions(variable):
			err = v.addJavaOptions(variable, text)
		case strings.HasPrefix(variable, environmentPrefix):
			err = v.addOwn(variable, text)
		case strings.HasPrefix(variable, kafkaPrefix):
			err = v.addKafka(variable, text)
		case imageVariables.MatchString(variable):
			v.others = append(v.others, variable)
		}
		if err != nil {
			return variables{}, err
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

var (
	// bitnamiClientAuth matches KAFKA_TLS_CLIENT_AUTH, and its form for one listener.
	bitnamiClientAuth = regexp.MustCompile(`^KAFKA_TLS_(?:(\w+)_)?CLIENT_AUTH$`)
	// bitnamiListener matches the listeners whose names keep their underscore in Bitnami's image.
	bitnamiListener = regexp.MustCompile(`^(listener\.name\.sasl)\.(ssl|plaintext)\.`)
	// directoryID matches what follows a voter's address in KAFKA_INITIAL_CONTROLLERS.
	directoryID = regexp.MustCompile(`:[\w-]{22}\s*(,|$)`)
)

// addKafka adds a variable of a Kafka image.
func (v *variables) addKafka(variable, text string) (err error) {
	rest, bitnamis := strings.CutPrefix(variable, bitnamiPrefix)
	name := settingOf(strings.TrimPrefix(rest, kafkaPrefix))
	if bitnamis {
		name = bitnamiListener.ReplaceAllString(name, "${1}_$2.")
	}
	given := value{Text: text, Origin: variable, Rank: fromKafkaVariable}
	switch name {
	case "ssl.keystore.filename", "ssl.truststore.filename":
		name, given.Text = strings.TrimSuffix(name, "filename")+"location", path.Join(kafkaSecrets, text)
	case "ssl.key.credentials", "ssl.keystore.credentials", "ssl.truststore.credentials":
		name, given.Text, given.InFile = strings.TrimSuffix(name, "credentials")+"password", path.Join(kafkaSecrets, text), true
	case "tls.truststore.file":
		name = "ssl.truststore.location"
	case "initial.controllers":
		name, given.Text = votersSetting, directoryID.ReplaceAllString(text, "$1")
	}
	if m := bitnamiClientAuth.FindStringSubmatch(variable); m != nil {
		name = "ssl.client.auth"
		if m[1] != "" {
			name = settings.ListenerName(m[1], name)
		}
	}
	if isForeignVariable(variable, name, text) || isClientVariable(name, text) {
		v.others = append(v.others, variable)
		return nil
	}
	if _, known := lookup(name); known {
		if given.Text, err = unescape(given.Text); err != nil {
			return fmt.Errorf("%s %w", variable, err)
		}
	} else if d, ok := lookup(strings.TrimSuffix(name, ".file")); ok && settings.IsProtective(d.Name) {
		return fmt.Errorf("%s is not read: put the value into %s, or have a config provider read the file",
			variable, strings.TrimSuffix(variable, "_FILE"))
	}
	if before, twice := v.kafka[name]; twice && bitnamis { // Bitnami's image lets KAFKA_ override KAFKA_CFG_
		v.kafka[name], given = given, before
	}
	return v.kafka.add(name, given)
}

// add sets a value. It replaces another one only if nothing that protects the node gets lost that way. A wrong password
// of a store does not count, since it stops the node.
func (l layer) add(name string, v value) error {
	before, twice := l[name]
	differs := !strings.EqualFold(strings.Join(items(before.Text), ","), strings.Join(items(v.Text), ","))
	if twice && differs && !before.InFile && !v.InFile && (settings.IsProtective(name) || name == "listeners") {
		return fmt.Errorf("%s and %s both give %s, and differ; leave one of them out", before.Origin, v.Origin, name)
	}
	l[name] = v
	return nil
}

// isClientVariable reports whether a KAFKA_ variable has the name of one of chronik's settings by accident, as it does in an
// environment that a broker shares with applications. An example is KAFKA_BOOTSTRAP=kafka:9092.
func isClientVariable(name, text string) bool {
	return name == "bootstrap" && strings.Contains(text, ":") ||
		(name == "log.level" || name == "log.format") && definition(name).Validate(text) != nil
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
