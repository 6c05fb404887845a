package config

import (
	"fmt"
	"strings"
	"testing"
)

const threeControllers = "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@c1:9093,2@c2:9093,3@c3:9093\n"

func TestADedicatedControllerHasNoListenerForClients(t *testing.T) {
	const controller = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://:9093\nhttp.addr=:8081\n"
	c := mustLoad(t, user{file: controller + threeControllers})
	if len(c.Listeners) > 0 || c.Console != nil || c.HTTP != nil || !c.Cluster.Agreement || c.Admin.Addr != "127.0.0.1:19093" {
		t.Errorf("%+v, %+v", c, c.Cluster)
	}
	for _, voter := range []string{"1@c1:9093", "1@0.0.0.0:9093"} {
		c = mustLoad(t, user{file: controller + "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=" + voter})
		if !c.Cluster.Bootstrap || shownFactor(c) != 3 {
			t.Errorf("the only voter, %s: %+v with %d replicas", voter, c.Cluster, shownFactor(c))
		}
	}
}

func TestTheClusterPortOfABrokerLiesBesideTheListenerBetweenBrokers(t *testing.T) {
	c := mustLoad(t, user{file: threeControllers + "process.roles=broker\nnode.id=4\nlisteners=OUT://:9092,IN://:19092\n" +
		"advertised.listeners=OUT://localhost:29092,IN://kafka4:19092\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT\n" +
		"inter.broker.listener.name=IN\n"}).Cluster
	if fmt.Sprint(c.Bind) != "[:19192]" || c.Advertised != "kafka4:19192" {
		t.Errorf("%+v", c)
	}
}

func TestAVoterAtTheNodesOwnAddressIsRefused(t *testing.T) {
	const file = "controller.listener.names=C\nlisteners=PLAINTEXT://:9092,C://:9093\nnode.id=0\ncontroller.quorum.voters=1@kafka:9093\n"
	stops(t, user{file: file + "advertised.listeners=PLAINTEXT://kafka:9092\n"}, "make the two ids the same")
	refused(t, file+"advertised.listeners=PLAINTEXT://kafka0:9092\n")
}

func TestBrokersMayJoinASingleVoterUnlessThatBypassesItsProtection(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		joined, refusal := mustLoad(t, user{file: "node.id=1\ncontroller.listener.names=C\n" + file}).Joined()
		got := "joins"
		if joined == nil {
			got = "no port"
		} else if refusal != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s: %s (%v), want %s", file, got, refusal, want)
		}
	}
	const voter = "controller.quorum.voters=1@kafka:9093\n"
	f(voter+"listeners=PLAINTEXT://:9092,C://:9093", "joins")
	f(voter+"listeners=PLAINTEXT://localhost:9092,C://localhost:9093", "joins")
	f(voter+"listeners=PLAINTEXT://localhost:9092,C://:9093", "refused")
	f(voter+"listeners=SASL_PLAINTEXT://:9092,C://:9093\nsasl.enabled.mechanisms=SCRAM-SHA-256", "refused")
	f(voter+"listeners=SASL_PLAINTEXT://:9092,C://:9093\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"+withSecret, "joins")
	f(voter+"listeners=PLAINTEXT://:9092", "no port")
	f("listeners=PLAINTEXT://:9092,C://:9093", "no port")
}

func TestACertificateForAnotherHostNeedsTheCheckOfHostsOff(t *testing.T) {
	const stores = "../../security/certificate/testdata/stores/"
	u := user{environ: []string{"CHRONIK_IN_IMAGE=true"}, file: threeControllers + "node.id=1\nlisteners=SSL://:9092,CONTROLLER://:9093\n" +
		"inter.broker.listener.name=SSL\nssl.keystore.location=" + stores + "keystore-pkcs12.jks\nssl.keystore.password=store-secret\n" +
		"ssl.truststore.location=" + stores + "truststore.p12\nssl.truststore.password=store-secret\n"}
	if _, err := u.load(t); err == nil || !strings.Contains(err.Error(), "not c1") {
		t.Errorf("with the check: %v", err)
	}
	u.environ = append(u.environ, "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=")
	if c := mustLoad(t, u); len(c.Refusals) > 0 || c.Cluster.admitsAnybody() || !c.Cluster.TLS.AnyHost {
		t.Errorf("without: %+v, %q", c.Cluster, c.Refusals)
	}
}

func TestInTheImageABrokerAmongOthersAdvertisesItsHostName(t *testing.T) {
	c := mustLoad(t, user{environ: []string{"CHRONIK_IN_IMAGE=true"}, file: threeControllers + "process.roles=broker\nnode.id=4\n"})
	if got := c.Listeners[0].AdvertisedHost; got != "box" {
		t.Errorf("it advertises %s", got)
	}
}

func TestAVoterAtAnotherPortThanItsListenerIsWarnedOf(t *testing.T) {
	for port, want := range map[string]bool{"9093": false, "9192": true} {
		c := mustLoad(t, user{file: threeControllers + "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://:" + port})
		if strings.Contains(fmt.Sprint(c.Warnings), "they wait for ever") != want {
			t.Errorf("at port %s: %q", port, c.Warnings)
		}
	}
}
