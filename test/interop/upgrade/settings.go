package upgrade

import (
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/test/interop/harness"
)

// harmless returns settings without effect that release 0.6 lacks: one for all brokers, and two for a single one.
func harmless(op kadm.IncrementalOp) (ofAll, ofOne []kadm.AlterConfig) {
	return []kadm.AlterConfig{{Op: op, Name: "metric.reporters", Value: new("com.example.Reporter")}}, []kadm.AlterConfig{
		{Op: op, Name: "sasl.kerberos.min.time.before.relogin", Value: new("58000")},
		{Op: op, Name: "listener.name.plaintext.ssl.protocol", Value: new("TLSv1.2")},
	}
}

// storesHarmless sets them. They need no new metadata.version, so the release has to run with them after a rollback.
func (u *upgrade) storesHarmless(c *harness.Check) {
	ofAll, ofOne := harmless(kadm.SetConfig)
	u.altersBrokers(c, ofAll)
	u.altersBrokers(c, ofOne, 1, 2, 3)
}

// removesHarmless checks that they block no other change, and removes them.
func (u *upgrade) removesHarmless(c *harness.Check) {
	other := []kadm.AlterConfig{{Name: "max.connections", Value: new("5000")}}
	u.altersBrokers(c, other)
	u.altersBrokers(c, other, 1, 2, 3)
	ofAll, ofOne := harmless(kadm.DeleteConfig)
	u.altersBrokers(c, ofAll)
	u.altersBrokers(c, ofOne, 1, 2, 3)
}

// altersBrokers changes the settings of some brokers, or without any the defaults of all.
func (u *upgrade) altersBrokers(c *harness.Check, changes []kadm.AlterConfig, brokers ...int32) {
	client := u.client(c)
	defer client.Close()
	responses, err := kadm.NewClient(client).AlterBrokerConfigs(c.Ctx, changes, brokers...)
	c.NoError(err)
	for _, r := range responses {
		c.NoError(r.Err)
	}
}
