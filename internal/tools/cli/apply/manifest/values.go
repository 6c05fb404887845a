package manifest

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// decimal matches a number that may have a fraction and an exponent.
var decimal = regexp.MustCompile(`^[-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?$`)

// boolean returns true or false for a word that is one in YAML 1.1, which kubectl and Helm read, and "" for any other.
func boolean(word string) string {
	switch word {
	case "y", "Y", "yes", "Yes", "YES", "on", "On", "ON", "true", "True", "TRUE":
		return "true"
	case "n", "N", "no", "No", "NO", "off", "Off", "OFF", "false", "False", "FALSE":
		return "false"
	}
	return ""
}

// isKubernetesString reports whether kubectl takes a scalar without quotes for a string.
func (n node) isKubernetesString() bool {
	tag := n.yaml.ShortTag()
	return tag != "!!int" && tag != "!!float" && (n.yaml.Style != 0 || boolean(n.yaml.Value) == "")
}

// numberText returns a value, and a whole number in plain digits: Helm prints 604800000 as 6.048e+08, and YAML allows
// 604_800_000. A leading zero makes a number octal only in a Kubernetes resource, as for kubectl.
func (n node) numberText() string {
	text := n.value()
	if text == "" || text[0] == '_' || n.quoted() && !n.kubernetes {
		return text
	}
	digits := strings.ReplaceAll(text, "_", "")
	if whole, err := strconv.ParseInt(digits, 10, 64); err == nil && (!n.kubernetes || n.quoted()) {
		if digits == text {
			return text
		}
		return strconv.FormatInt(whole, 10)
	}
	if whole, err := strconv.ParseInt(digits, 0, 64); err == nil {
		return strconv.FormatInt(whole, 10)
	}
	switch f, _ := strconv.ParseFloat(digits, 64); { // an overflow is infinite
	case !decimal.MatchString(digits) || f != math.Trunc(f) || math.Abs(f) > 1<<63:
		return text
	case f == 1<<63 && strings.ContainsAny(digits, "eE"): // what Helm makes of the largest number
		return strconv.FormatInt(math.MaxInt64, 10)
	default:
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
}

// settingText returns the value of an object's setting, in the form that the cluster takes for the setting's type.
func (n node) settingText(kind Kind) string {
	scope := settings.TopicScope
	if kind == ConsumerGroup {
		scope = settings.GroupScope
	}
	d, known := scope.Lookup(n.name)
	switch text := n.value(); {
	case !known || d.Type == settings.Int || d.Type == settings.Long: // the rules of policies, and quotas, are not known
		return n.numberText()
	case d.Type == settings.Boolean && boolean(text) != "" && !n.quoted():
		return boolean(text)
	default:
		return text
	}
}
