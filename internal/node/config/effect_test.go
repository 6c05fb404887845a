package config

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// TestEveryBrokerSettingReachesTheConfigOrTheTopics gives each setting another
// value than its default, and expects the typed values to differ. What becomes
// of those is for the tests of their users.
func TestEveryBrokerSettingReachesTheConfigOrTheTopics(t *testing.T) {
	special := specialValues()
	for _, d := range settings.Broker() {
		s, ok := special[d.Name]
		switch {
		case d.Name == "replica.alter.log.dirs.io.max.bytes.per.second":
			continue // partition.Set reads it from the metadata, and what was given with it
		case d.Name == "advertised.admin.url", d.Name == "config.providers":
			continue // only DescribeConfigs shows the one, and the other acts on other settings
		case d.Name == "process.roles", d.Name == "group.share.assignors", d.Name == "group.streams.assignors",
			strings.HasSuffix(d.Name, "store.type"), d.Type == settings.Class:
			continue // all values that it takes mean the same
		case strings.HasPrefix(d.Name, oauthPrefix), d.Name == rulesSetting, d.Name == serviceSetting, d.Name == settings.TrustedProxies:
			continue // TestTokensAreCheckedAsTheSettingsSay, TestKerberosIsConfiguredAsInKafka, TestEachListenerHasItsOwnProxies
		case slices.ContainsFunc(settings.Group(), func(g settings.Definition) bool { return g.Least == d.Name || g.Most == d.Name }):
			continue // the settings package tests every bound
		case d.Update == settings.DynamicOnly:
			continue // is not given at the start
		case ok:
		case d.Type == settings.Boolean:
			s.value = strconv.FormatBool(d.Default != "true")
		default:
			s.value = anotherNumber(t, &d)
		}
		without, withoutErr := typed(t, s.company)
		with, err := typed(t, s.company+"\n"+d.Name+"="+s.value)
		if err != nil {
			t.Errorf("%s=%s: %v", d.Name, s.value, err)
		} else if withoutErr == nil && reflect.DeepEqual(with, without) {
			t.Errorf("%s=%s changes nothing", d.Name, s.value)
		}
	}
}

// anotherNumber finds a number that the setting takes and that is not its default.
func anotherNumber(t *testing.T, d *settings.Definition) string {
	t.Helper()
	for n := int64(1_048_589); ; n++ {
		text := strconv.FormatInt(n, 10)
		if d.Type == settings.Short || d.Name == "default.replication.factor" || strings.Contains(d.Name, "quota.window.") {
			text = "2"
		}
		if err := d.Validate(text); err != nil {
			t.Fatalf("no other value found: %v", err)
		}
		if text != d.Default {
			return text
		}
	}
}

type typedValues struct {
	config Config
	topic  settings.TopicValues
	group  settings.GroupValues
	remote settings.RemoteValues
	// ofController has what the active controller reads from the declared settings.
	ofController []any
}

// typed loads a file, and drops what only repeats it.
func typed(t *testing.T, file string) (typedValues, error) {
	t.Helper()
	c, err := user{file: file + "\n"}.load(t)
	if err != nil {
		return typedValues{}, err
	}
	topic, err := settings.Layers{Static: c.Static, ReplicationFactor: 1}.TopicValues()
	group := settings.Layers{Static: c.Static}.GroupValues()
	remote := settings.Layers{Static: c.Static}.RemoteValues()
	declared := settings.Layers{Static: c.Declared()}
	unclean, _ := declared.TopicSetting("unclean.leader.election.enable")
	ofController := []any{declared.PreferAfter(), declared.BalancerValues(), unclean.Value,
		declared.Integer("num.partitions"), declared.Integer("offsets.topic.segment.bytes")}
	for _, name := range []string{settings.DefaultFactor, settings.OffsetsFactor, settings.ShareStateFactor, settings.TransactionsFactor} {
		ofController = append(ofController, declared.ReplicationFactorBy(name, settings.UsualReplicas))
	}
	c.Static, c.Ignored, c.Warnings, c.startup = nil, nil, nil, nil
	return typedValues{config: *c, topic: topic, group: group, remote: remote, ofController: ofController}, err
}

// specialValues has the settings whose value cannot be generated, or that take effect only together with others.
func specialValues() map[string]struct{ value, company string } {
	const (
		twoNodes = "node.id=1\npeers=2@localhost:9193"
		ssl      = "listeners=SSL://:1\n"
		asking   = ssl + "ssl.keystore.location=/k\nssl.client.auth=required\n"
	)
	return map[string]struct{ value, company string }{
		"advertised.listeners":                    {value: "PLAINTEXT://x:1"},
		"auto.leader.rebalance.enable":            {value: "false", company: twoNodes},
		"leader.imbalance.check.interval.seconds": {value: "7", company: twoNodes},
		"balancer.check.interval.seconds":         {value: "7", company: twoNodes},
		"balancer.enable":                         {value: "true", company: twoNodes},
		"balancer.max.bytes.per.second":           {value: "7", company: twoNodes},
		"broker.id":                               {value: "9"},
		"broker.heartbeat.interval.ms":            {value: "100", company: twoNodes},
		"broker.rack":                             {value: "r"},
		"broker.session.timeout.ms":               {value: "3000", company: twoNodes},
		"compression.gzip.level":                  {value: "5", company: "compression.type=gzip"},
		"compression.lz4.level":                   {value: "5", company: "compression.type=lz4"},
		"compression.type":                        {value: "zstd"},
		"compression.zstd.level":                  {value: "5", company: "compression.type=zstd"},
		"controller.listener.names": {value: "B",
			company: "listeners=A://:1,B://:2\nlistener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT"},
		"controller.quorum.auto.join.enable":     {value: "true", company: twoNodes},
		"controller.quorum.voters":               {value: "1@localhost:1,2@localhost:2", company: "node.id=1"},
		"group.consumer.assignors":               {value: "range"},
		"group.consumer.migration.policy":        {value: "upgrade"},
		"group.coordinator.rebalance.protocols":  {value: "classic"},
		"group.share.delivery.count.limit":       {value: "3"},
		"group.share.max.size":                   {value: "3"},
		"group.share.partition.max.record.locks": {value: "300"},
		"listener.security.protocol.map":         {value: "A:PLAINTEXT", company: "listeners=A://:1"},
		"listeners":                              {value: "PLAINTEXT://:1"},
		"log.cleaner.min.cleanable.ratio":        {value: "0.25"},
		"client.rack.networks":                   {value: "10.0.0.0/8=a"},
		"log.cleanup.policy":                     {value: "compact"},
		"log.dir":                                {value: "/x"},
		"log.dirs":                               {value: "/x"},
		"log.message.timestamp.type":             {value: "LogAppendTime"},
		"max.connections.per.ip.overrides":       {value: "10.0.0.1:5"},
		"max.replicas.per.user":                  {value: "7"},
		"metadata.log.dir":                       {value: "/x"},
		"min.insync.replicas":                    {value: "2"},
		"remote.storage.url":                     {value: "s3://b"},
		"replica.selector.class":                 {value: settings.RackAwareReplicaSelector},
		"ssl.client.auth": {value: "requested",
			company: ssl + "ssl.keystore.location=/k\nssl.truststore.location=/t"},
		"ssl.allow.dn.changes":           {value: "true", company: ssl + "ssl.keystore.location=/k"},
		"ssl.allow.san.changes":          {value: "true", company: ssl + "ssl.keystore.location=/k"},
		"ssl.enabled.protocols":          {value: "TLSv1.3", company: ssl + "ssl.keystore.location=/k"},
		"ssl.key.password":               {value: "text", company: ssl + "ssl.keystore.location=/k"},
		"ssl.keystore.certificate.chain": {value: "text", company: ssl + "ssl.keystore.key=text"},
		"ssl.keystore.key":               {value: "text", company: ssl + "ssl.keystore.certificate.chain=text"},
		"ssl.keystore.location":          {value: "/k", company: ssl},
		"ssl.truststore.certificates":    {value: "text", company: asking},
		"ssl.truststore.location":        {value: "/t", company: asking},
		"allow.everyone.if.no.acl.found": {value: "true", company: authorized},
		"authorizer.class.name":          {value: settings.StandardAuthorizer},
		"schema.subject.rights":          {value: "subject", company: authorized},
		"super.users":                    {value: "User:a", company: authorized},
		"connections.max.reauth.ms":      {value: "7", company: byScram},
		"sasl.enabled.mechanisms":        {value: "SCRAM-SHA-256", company: byScram},
		"sasl.jaas.config":               {value: plainLine + "user_a=b;", company: byPlain},
		"ssl.cipher.suites": {value: "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
			company: ssl + "ssl.keystore.location=/k"},
		"ssl.keystore.password":          {value: "text", company: ssl + "ssl.keystore.location=/k"},
		"ssl.principal.mapping.rules":    {value: "RULE:a/b/", company: asking + "ssl.truststore.location=/t"},
		"ssl.truststore.password":        {value: "text", company: asking + "ssl.truststore.location=/t"},
		"unclean.leader.election.enable": {value: "true", company: twoNodes},
	}
}
