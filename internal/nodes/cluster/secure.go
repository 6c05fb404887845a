package cluster

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// Secure has chronik's nodes or Kafka's listen for clients that speak TLS, beside those
// that do not, from their next start on. keystore is a PEM file with a certificate and
// its private key. It is called once at most.
func (c *Cluster) Secure(keystore string) error { return c.SecureBy("SSL", keystore) }

// SecureBy is Secure with the listener's protocol, SSL or SASL_SSL, which is its name too.
func (c *Cluster) SecureBy(protocol, keystore string) error {
	for _, n := range c.Nodes {
		if err := n.secure(protocol, keystore); err != nil {
			return err
		}
	}
	return nil
}

// listeners are those of a node that is secured.
func (n *Node) listeners(protocol string) string {
	return fmt.Sprintf("listeners=PLAINTEXT://%s,%s://%s", n.Addr, protocol, n.SecureAddr)
}

// secureChronik names the listeners in place of the port, which would be of one alone.
func (n *Node) secureChronik(protocol, keystore string) error {
	port := slices.Index(n.program.Args, "--kafka-port")
	n.program.Args = slices.Replace(n.program.Args, port, port+2, "-o", n.listeners(protocol), "-o", "ssl.keystore.location="+keystore)
	return nil
}

// secureKafka adds to the properties; of what is there twice, the last counts. Kafka
// takes the controller's listener for a plain one only where there is no SSL.
func (n *Node) secureKafka(properties, controller, protocol, keystore string) (err error) {
	file, err := os.OpenFile(properties, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	_, err = fmt.Fprintf(file, "%s,%s\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT\nssl.keystore.type=PEM\nssl.keystore.location=%s\n",
		n.listeners(protocol), controller, keystore)
	return err
}
