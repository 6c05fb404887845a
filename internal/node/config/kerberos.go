package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
	"github.com/chronik/chronik/internal/security/sasl/kerberos"
)

const (
	krb5ConfSetting = "java.security.krb5.conf"
	serviceSetting  = "sasl.kerberos.service.name"
	rulesSetting    = "sasl.kerberos.principal.to.local.rules"
)

// kerberos returns a listener's side of GSSAPI, with a keytab that is usable now.
func (s listenerSettings) kerberos() (*kerberos.Acceptor, error) {
	if err := s.checkClass("sasl.server.callback.handler.class", rulesSetting+" make users of principals",
		"authenticator.SaslServerCallbackHandler"); err != nil {
		return nil, err
	}
	modules, err := s.loginModules()
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(modules, func(m jaas.Module) bool { return m.IsKerberos() && m.Keytab() != "" })
	if at < 0 {
		return nil, fmt.Errorf(`no keytab is given; write %s=com.sun.security.auth.module.Krb5LoginModule required `+
			`useKeyTab=true keyTab="FILE" principal="kafka/HOST@REALM";`, s.own(loginSetting))
	}
	module := modules[at]
	conf, err := kerberos.ReadConf(s.given.text(krb5ConfSetting))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", krb5ConfSetting, err)
	}
	a := &kerberos.Acceptor{
		Keytab: module.Keytab(), Service: cmp.Or(s.text(serviceSetting), module.Options["serviceName"]), ClockSkew: conf.ClockSkew,
	}
	if err := s.namePrincipal(a, module.Options["principal"], &conf); err != nil {
		return nil, err
	}
	if a.Rules, err = kerberos.ParseRules(settings.SplitList(s.text(rulesSetting)), conf.DefaultRealm); err != nil {
		return nil, fmt.Errorf("%s: %w", s.name(rulesSetting), err)
	}
	s.addSecretFile("the keytab", a.Keytab)
	return a, a.Check()
}

// namePrincipal sets the principal that tickets must be for. Without a default realm, its realm becomes that.
func (s listenerSettings) namePrincipal(a *kerberos.Acceptor, principal string, conf *kerberos.Conf) error {
	if principal == "" || principal == "*" {
		if a.Service == "" {
			return errors.New(`the Krb5LoginModule names no principal; add principal="kafka/HOST@REALM", or set ` + serviceSetting +
				" to use all of the keytab's principals of that service")
		}
		return nil
	}
	name, err := kerberos.ParseName(principal, conf.DefaultRealm)
	if err != nil {
		return err
	}
	if a.Service != "" && !strings.EqualFold(a.Service, name.Components[0]) {
		s.warn("listener %s: %s is %s, and its principal is %s; clients must name the service %s",
			s.listener, serviceSetting, a.Service, name, name.Components[0])
	}
	a.Principal, conf.DefaultRealm = &name, cmp.Or(conf.DefaultRealm, name.Realm)
	return nil
}
