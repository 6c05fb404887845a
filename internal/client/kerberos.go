package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
	"github.com/chronik/chronik/internal/security/sasl/kerberos"
)

const (
	gssapi          = "GSSAPI"
	kerberosService = "sasl.kerberos.service.name"
	// kcat's names for the options keyTab and principal.
	kerberosKeytab    = "sasl.kerberos.keytab"
	kerberosPrincipal = "sasl.kerberos.principal"
	// kerberosConf names a krb5.conf. It is chronik's own, for profiles.
	kerberosConf = "sasl.kerberos.config.location"
	// kerberosInlined has the JSON of an inlinedKerberos.
	kerberosInlined = "sasl.kerberos.inlined"
)

// gssapiLogin is the mechanism GSSAPI.
type gssapiLogin struct{ *kerberos.Initiator }

func (gssapiLogin) Name() string { return gssapi }

func (l gssapiLogin) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	return l.Start(ctx, host)
}

// impliesKerberos reports whether settings without a mechanism rely on its default, which is GSSAPI.
func (s settings) impliesKerberos() bool {
	return s.get(kerberosService)+s.get(kerberosKeytab)+s.get(kerberosPrincipal) != "" || strings.Contains(s.get(jaasLine), "Krb5LoginModule") ||
		s.get(jaasLine) == "" && javaProperty(jaasFileProperty) != ""
}

const jaasFileProperty = "java.security.auth.login.config"

// javaProperty returns a property that Kafka's tools would get.
func javaProperty(name string) string { return jaas.Property(os.Getenv("KAFKA_OPTS"), name) }

// kerberosLogin returns a login by a keytab, by kinit's ticket cache, or with useTicketCache by both.
func (s settings) kerberosLogin() (sasl.Mechanism, error) {
	if text, inlined := s[kerberosInlined]; inlined {
		return openInlinedKerberos(text)
	}
	module, err := s.kerberosModule()
	if err != nil {
		return nil, err
	}
	files := []string{cmp.Or(s.get(kerberosConf), javaProperty("java.security.krb5.conf"))}
	if files[0] == "" {
		files = strings.Split(os.Getenv("KRB5_CONFIG"), string(os.PathListSeparator))
	}
	conf, err := kerberos.ReadConf(files[0], files[1:]...)
	if err != nil {
		return nil, fmt.Errorf("krb5.conf: %w", err)
	}
	i := &kerberos.Initiator{Conf: conf, Service: cmp.Or(s.get(kerberosService), module.Options["serviceName"], "kafka")}
	keytab := cmp.Or(s.get(kerberosKeytab), module.Keytab())
	if principal := cmp.Or(s.get(kerberosPrincipal), module.Options["principal"]); principal != "" {
		name, err := kerberos.ParseName(principal, conf.DefaultRealm)
		if err != nil {
			return nil, err
		}
		i.Client = &name
	}
	if keytab == "" || strings.EqualFold(module.Options["useTicketCache"], "true") {
		i.Cache, err = kerberos.CacheFile(cmp.Or(module.Options["ticketCache"], os.Getenv("KRB5CCNAME")))
	}
	if keytab != "" && i.Client != nil {
		i.Keys = func() ([]kerberos.Key, error) { return kerberos.ReadKeys(keytab, *i.Client) }
	}
	switch {
	case keytab == "", i.Cache != "": // the keytab is needed only once the cache fails
	case i.Client == nil:
		err = fmt.Errorf(`a keytab needs a principal: add principal="NAME@REALM" to %s, or set %s`, jaasLine, kerberosPrincipal)
	default:
		_, err = i.Keys()
	}
	return gssapiLogin{i}, err
}

// kerberosModule returns sasl.jaas.config, or else the section KafkaClient of the JAAS file in KAFKA_OPTS, if any.
func (s settings) kerberosModule() (jaas.Module, error) {
	if line := s.get(jaasLine); line != "" {
		return jaas.Parse(line) // login has checked it
	}
	path := jaas.Path(javaProperty(jaasFileProperty))
	if path == "" || s.get(kerberosKeytab) != "" {
		return jaas.Module{}, nil
	}
	var sections map[string][]jaas.Module
	text, err := readFile(path, plaintext.Decode)
	if err == nil {
		sections, err = jaas.ParseFile(string(text))
	}
	at := slices.IndexFunc(sections["KafkaClient"], jaas.Module.IsKerberos)
	if at < 0 {
		return jaas.Module{}, fmt.Errorf("KAFKA_OPTS: %s: %w", path, cmp.Or(err, errors.New("no section KafkaClient has a Krb5LoginModule")))
	}
	return sections["KafkaClient"][at], nil
}

// inlinedKerberos is all that a login by a keytab needs.
type inlinedKerberos struct {
	Conf      kerberos.Conf  `json:"conf"`
	Service   string         `json:"service"`
	Principal string         `json:"principal"`
	Keys      []kerberos.Key `json:"keys"` // the newest of this principal, and no others of the keytab
}

func (l gssapiLogin) inline(into settings) error {
	if l.Keys == nil {
		return fmt.Errorf(`this login needs a keytab, since kinit's tickets end: add useKeyTab=true keyTab="FILE" principal="NAME@REALM" to %s`,
			jaasLine)
	}
	all, err := l.Keys()
	if err != nil {
		return err
	}
	keys := slices.DeleteFunc(slices.Clone(all), func(k kerberos.Key) bool { return k.Version != all[0].Version })
	text, err := json.Marshal(inlinedKerberos{l.Conf, l.Service, l.Client.String(), keys})
	into[mechanism], into[kerberosInlined] = gssapi, string(text)
	return err
}

func openInlinedKerberos(text string) (sasl.Mechanism, error) {
	var in inlinedKerberos
	if json.Unmarshal([]byte(text), &in) != nil || len(in.Keys) == 0 {
		return nil, fmt.Errorf("%s is damaged", kerberosInlined)
	}
	name, err := kerberos.ParseName(in.Principal, "")
	keys := func() ([]kerberos.Key, error) { return in.Keys, nil }
	return gssapiLogin{&kerberos.Initiator{Conf: in.Conf, Service: in.Service, Client: &name, Keys: keys}}, err
}
