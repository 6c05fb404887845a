package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// account is a user of Bitnami's variables.
type account struct{ name, password string }

// jaasOption returns an option of a login module. Neither text has a double quote.
func jaasOption(name, text string) string {
	return strings.ReplaceAll(` "`+name+`"="`+text+`"`, `\`, `\\`)
}

func (a account) asPlainUser() string { return jaasOption("user_"+a.name, a.password) }

func (a account) asFirstUser(mechanism string) string {
	return fmt.Sprintf(`%s=[name="%s",password="%s"] `, mechanism, a.name, a.password)
}

// clientAccounts returns the users of KAFKA_CLIENT_USERS. Unlike Bitnami's image, chronik's has no default user and password.
func (s Surroundings) clientAccounts() ([]account, error) {
	list := func(variables ...string) []string {
		return strings.FieldsFunc(s.variable(variables...).Text, func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) })
	}
	users, passwords := list(kafkaPrefix+"BROKER_USER", usersVariable), list(kafkaPrefix+"BROKER_PASSWORD", passwordsVariable)
	if len(users) != len(passwords) || strings.Contains(strings.Join(slices.Concat(users, passwords), ""), `"`) {
		return nil, fmt.Errorf("%s has %d entries and %s has %d; give each user one password, and use no double quote, comma, "+
			"semicolon or space in either", usersVariable, len(users), passwordsVariable, len(passwords))
	}
	all := make([]account, len(users))
	for i := range all {
		all[i] = account{users[i], passwords[i]}
	}
	return all, nil
}

// addBitnamiLogins adds the settings with which the users of Bitnami's variables log in by PLAIN or SCRAM. hasSASL says whether
// any listener asks for a login.
func (l layer) addBitnamiLogins(s Surroundings, g given, hasSASL bool) error {
	clients, err := s.clientAccounts()
	if err != nil {
		return err
	}
	if len(clients) > 0 && !hasSASL && !isControllerOnly(g) {
		return fmt.Errorf("%s names users, and no listener asks for a login: give a listener SASL_SSL or SASL_PLAINTEXT in "+
			"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or leave %[1]s and %s out", usersVariable, passwordsVariable)
	}
	if file := s.bitnamiFile("kafka_jaas.conf"); file != "" {
		l[loginFileSetting] = value{Text: file, Origin: file}
	}
	var plain, scram string
	for _, a := range clients {
		plain, scram = plain+a.asPlainUser(), scram+a.asFirstUser("SCRAM-SHA-256")+a.asFirstUser("SCRAM-SHA-512")
	}
	if plain != "" && hasSASL {
		l[loginSetting] = value{Text: kafkaSecurity + plainModule + " required" + plain + ";", Origin: usersVariable}
	}
	roles := [...]nodeRole{
		{"INTER_BROKER", "user", cmp.Or(g.values["inter.broker.listener.name"].Text, g.values["security.inter.broker.protocol"].Text, "INTERNAL")},
		{"CONTROLLER", "controller_user", append(items(g.values["controller.listener.names"].Text), "CONTROLLER")[0]},
	}
	forNodes := s.variable(kafkaPrefix+"INTER_BROKER_PASSWORD", kafkaPrefix+"CONTROLLER_PASSWORD")
	hasOthers := g.hasAny("peers") || len(items(g.values[votersSetting].Text)) > 1 || len(items(g.values["process.roles"].Text)) == 1
	if forNodes.Text != "" && hasOthers && !roles[0].hasSASL(g) && !roles[1].hasSASL(g) {
		return fmt.Errorf("%s is set, and no listener between nodes asks for a login: give that listener SASL_SSL or SASL_PLAINTEXT in "+
			"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or leave the user and the password out", forNodes.Origin)
	}
	for _, role := range roles {
		first, err := l.addNodeLogin(s, g, role, plain)
		if err != nil {
			return err
		}
		if !strings.Contains(scram, first) { // a client may have the same name and password
			scram += first
		}
	}
	if hasSASL && cmp.Or(plain, l[loginFileSetting].Text, forNodes.Text) != "" {
		l["sasl.enabled.mechanisms"] = value{Text: "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", Origin: "the default of Bitnami's image"}
	}
	if scram != "" {
		l[firstUsersSetting] = value{Text: scram, Origin: usersVariable}
	}
	return nil
}

// nodeRole is a listener at which Kafka's nodes log in to each other.
type nodeRole struct {
	word        string // in the names of its variables
	defaultUser string
	listener    string
}

func (r nodeRole) hasSASL(g given) bool {
	p := g.protocolOf(strings.TrimSpace(r.listener))
	return p.HasSASL()
}

// addNodeLogin adds the user with which nodes log in to each other in one role. plainUsers are the options for the clients
// of that listener. It returns the user's entry for initial.scram.credentials, if it logs in by SCRAM.
func (l layer) addNodeLogin(s Surroundings, g given, role nodeRole, plainUsers string) (string, error) {
	prefix, listener := kafkaPrefix+role.word, strings.TrimSpace(role.listener)
	user, password := s.variable(prefix+"_USER"), s.variable(prefix+"_PASSWORD")
	switch {
	case user.Text+password.Text == "", !role.hasSASL(g):
		return "", nil
	case password.Text == "" || strings.Contains(user.Text+password.Text, `"`):
		return "", fmt.Errorf("%s_USER needs a password, and there is no default: set %[1]s_PASSWORD, without a double quote in either", prefix)
	}
	a := account{cmp.Or(user.Text, role.defaultUser), password.Text}
	set := func(mechanism, module, users string) {
		if l[loginFileSetting].Text == "" && !g.hasAny(loginFileSetting) { // these settings would hide that file's users
			text := kafkaSecurity + module + " required" + jaasOption("username", a.name) + jaasOption("password", a.password) + users + ";"
			l[settings.ListenerName(listener+"."+mechanism, loginSetting)] = value{Text: text, Origin: password.Origin}
		}
	}
	mechanism := strings.ToUpper(strings.TrimSpace(g.values["sasl.mechanism."+settingOf(role.word)+".protocol"].Text))
	if !strings.HasPrefix(mechanism, "SCRAM-") {
		set("PLAIN", plainModule, plainUsers+a.asPlainUser())
		return "", nil
	}
	set(mechanism, "scram.ScramLoginModule", "")
	return a.asFirstUser(mechanism), nil
}
