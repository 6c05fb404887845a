package mirror

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/schema/rest"
)

// allowed returns the URLs that the cluster's settings let mirrors call.
func (s *Service) allowed() source.Allowed {
	cluster := s.Governing.In(s.Image()).Static
	allowed := source.Allowed{TokenURLs: settings.SplitList(cluster["org.apache.kafka.sasl.oauthbearer.allowed.urls"])}
	if list, given := cluster["mirror.schema.registry.allowed.urls"]; given {
		allowed.RegistryURLs = append([]string{}, settings.SplitList(list)...)
	}
	return allowed
}

// checkTokenURL refuses a login whose token endpoint the cluster does not allow, or this node, if it has a list of its own.
func (s *Service) checkTokenURL(login mirrorjob.Login) error {
	if err := s.allowed().CheckLogin(login); err != nil || len(s.options.Allowed.TokenURLs) == 0 {
		return err
	}
	return s.options.Allowed.CheckLogin(login)
}

// seal encodes a login for the metadata. It refuses to encrypt one with a key that the brokers do not have.
func (s *Service) seal(login mirrorjob.Login) ([]byte, error) {
	key, lacked := s.options.SecretKey, s.Image().CheckNeeded(s.Node, settings.MirrorSecretKey)
	if lacked != nil {
		key = ""
	}
	sealed, err := source.Seal(key, login)
	if err != nil && lacked != nil {
		return nil, wire.Errorf(kerr.InvalidRequest, "%s", lacked)
	}
	return sealed, err
}

// storedLogin returns a mirror's login, unless this node may not call its token endpoint. A login that an older
// release has stored unchecked goes on working with a warning, since an upgrade must not stop a standby.
func (s *Service) storedLogin(m *meta.Mirror) (mirrorjob.Login, error) {
	login, err := source.Open(s.options.SecretKey, m.Login)
	if err == nil && note.TokenURLChecked.Of(m) {
		err = s.checkTokenURL(login)
	}
	return login, err
}

// noteSafeguards writes the notes that keep a mirror's rights and its token endpoint limited. stored says whether login,
// which has passed its check, has just been stored.
func noteSafeguards(ctx context.Context, m *site.Mirror, login mirrorjob.Login, stored bool) error {
	if err := m.Note(ctx, note.Rights.Set(site.Rights(m.Meta()))); err != nil || !stored || login.TokenURL() == "" {
		return err
	}
	return m.Note(ctx, note.TokenURLChecked.Set(true))
}

// loginWarnings reports a stored login whose token endpoint is called although it is not allowed.
func (s *Service) loginWarnings(m *meta.Mirror) []mirrorjob.Condition {
	login, err := s.storedLogin(m) // if that fails, so does connecting, which the status shows
	if refusal := s.checkTokenURL(login); err == nil && refusal != nil {
		return []mirrorjob.Condition{{Kind: "login", Text: "its stored login is still used, but " + refusal.Error()}}
	}
	return nil
}

// connect returns the options for a mirror's source, with its stored login.
func (s *Service) connect(m *meta.Mirror) (client.Options, error) {
	login, err := s.storedLogin(m)
	if err != nil {
		return client.Options{}, err
	}
	return s.optionsFor(m.Spec.Source, login)
}

// optionsFor returns the client options for a source with the given bootstrap servers and credentials.
func (s *Service) optionsFor(servers []string, login mirrorjob.Login) (client.Options, error) {
	o, err := source.Options(servers, login)
	secured := o.TLS
	if dial := s.options.Dial; dial != nil {
		o.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil || secured == nil {
				return conn, err
			}
			config := secured.Clone()
			if config.ServerName == "" {
				config.ServerName, _, _ = net.SplitHostPort(address)
			}
			return tls.Client(conn, config), nil
		}
	}
	return o, err
}

// connectRegistry returns the transport to the registry at a mirror's URL, with its stored login.
func (s *Service) connectRegistry(m *meta.Mirror) (rest.Transport, error) {
	login, err := source.Open(s.options.SecretKey, m.Login)
	if err != nil {
		return nil, err
	}
	return s.registryAt(m.Spec.SchemaRegistry, login)
}

func (s *Service) registryAt(url string, login mirrorjob.Login) (rest.Transport, error) {
	e, err := source.Registry(url, login)
	if err == nil {
		err = cmp.Or(s.allowed().CheckRegistry(url), s.options.Allowed.CheckRegistry(url))
	}
	if err != nil {
		return nil, err
	}
	if dial := s.options.Dial; dial != nil {
		e.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }
	}
	transport, err := schemaclient.ToURL(e)
	if err != nil {
		return nil, err
	}
	return source.WithoutForeignAnswers(transport), nil
}

// openWithLogin validates a mirror's spec, tests the connection to the source, and opens the mirror. It uses the
// credentials from a client's request instead of stored ones. The caller closes the result.
func (s *Service) openWithLogin(ctx context.Context, mirror *meta.Mirror, login mirrorjob.Login) (*site.Mirror, error) {
	if err := s.checkSpec(mirror.Spec); err != nil {
		return nil, err
	}
	o, err := s.optionsFor(mirror.Spec.Source, login)
	if err == nil {
		err = s.checkTokenURL(login)
	}
	if err != nil {
		return nil, fmt.Errorf("--source-config: %w", err)
	}
	var external rest.Transport
	if url := mirror.Spec.SchemaRegistry; url != "" {
		if external, err = s.registryAt(url, login); err != nil {
			return nil, fmt.Errorf("--schema-registry: %w", err)
		}
	}
	if err := source.Probe(ctx, o); err != nil {
		return nil, err
	}
	m, err := s.OpenWith(mirror, o)
	if err == nil {
		m.External = external
	}
	return m, err
}

// probeRegistry checks that the schema registry in the mirror's spec responds, or that the schema topic exists.
func probeRegistry(ctx context.Context, m *site.Mirror) (err error) {
	switch spec := m.Opened().Spec; {
	case spec.NoSchemas:
	case spec.SchemaRegistry != "":
		if _, err = rest.Get[[]string](ctx, m.External, "/subjects?limit=1"); err != nil {
			return fmt.Errorf("the source's schema registry: %w; "+
				"put its credentials in --source-config, or skip schemas with --no-schemas", err)
		}
	case spec.SchemaTopic != "":
		if _, err = m.Client.ExistingTopics(ctx, spec.SchemaTopic); err != nil {
			return fmt.Errorf("--schema-topic: %w", err)
		}
	}
	return nil
}

// checkSource checks that credentials work for the source and its schema registry, and that the address still leads to
// the cluster for which the mirror was created.
func (s *Service) checkSource(ctx context.Context, mirror *meta.Mirror, login mirrorjob.Login) error {
	m, err := s.openWithLogin(ctx, mirror, login)
	if err != nil {
		return err
	}
	defer m.Close()
	if _, err = m.DescribeOwn(ctx); err != nil {
		return err
	}
	return probeRegistry(ctx, m)
}
