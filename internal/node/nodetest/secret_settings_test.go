package nodetest_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestSecretSettingsAreNeitherDescribedNorQuotedInRefusals(t *testing.T) {
	t.Parallel()
	const canary = "canary"
	names := []string{"delegation.token.secret.key", "sasl.jaas.config", "ssl.keystore.password", "ssl.truststore.password",
		"listener.name.out.plain.sasl.jaas.config", "cluster.ssl.key.password"}
	given := []string{"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUT:SASL_SSL"}
	for _, name := range names {
		given = append(given, name+"="+canary)
	}
	// Logins need some listener with SASL. The controller's does not read them on a single node.
	given = append(given, "controller.listener.names=OUT", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUT:SASL_PLAINTEXT")
	c := brokertest.Start(t, t.TempDir(), given...).Client()

	for _, name := range append(names, "super.users", "authorizer.class.name") {
		altered, err := c.Admin.AlterBrokerConfigs(brokertest.Context(t), []kadm.AlterConfig{{Name: name, Value: kmsg.StringPtr(canary)}}, 1)
		require.NoError(t, err)
		if a := altered[0]; !errors.Is(a.Err, kerr.InvalidRequest) || !strings.Contains(a.ErrMessage, name) ||
			strings.Contains(a.ErrMessage, canary) {
			t.Errorf("%s: %v: %s", name, a.Err, a.ErrMessage)
		}
	}

	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.IncludeSynonyms = true
	ask.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}}
	described, err := ask.RequestWith(brokertest.Context(t), c)
	require.NoError(t, err)
	if told := described.AppendTo(nil); bytes.Contains(told, []byte(canary)) || !bytes.Contains(told, []byte(names[0])) {
		t.Errorf("described: %q", told)
	}
}
