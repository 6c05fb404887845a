package cluster

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// SecureBy adds a TLS listener to each node, chronik's or Kafka's, from its next start on. Its protocol and name is SSL or SASL_SSL.
// keystore is a PEM file with a certificate and its private key. It may be called only once.
func (c *Cluster) SecureBy(protocol, keystore string) error {
	for _, n := range c.Nodes {
		if err := n.secure(protocol, keystore); err != nil {
			return err
		}
	}
	return nil
}

// listeners returns the listeners setting of a secured node.
func (n *Node) listeners(protocol string) string {
	return fmt.Sprintf("listeners=PLAINTEXT://%s,%s://%s", n.Addr, protocol, n.SecureAddr)
}

// secureChronik replaces --kafka-port, which allows only one listener, with the listeners setting.
func (n *Node) secureChronik(protocol, keystore string) error {
	port := slices.Index(n.program.Args, "--kafka-port")
	n.program.Args = slices.Replace(n.program.Args, port, port+2, "-o", n.listeners(protocol), "-o", "ssl.keystore.location="+keystore)
	return nil
}

// secureKafka appends to the properties file, where the last value of a key wins. The protocol map is needed because Kafka
// defaults the controller listener to plaintext only if there is no SSL listener.
func (n *Node) secureKafka(properties, controller, protocol, keystore string) (err error) {
	file, err := os.OpenFile(properties, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	_, err = fmt.Fprintf(file, "%s,%s\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT\n"+
		"ssl.keystore.type=PEM\nssl.keystore.location=%s\n",
		n.listeners(protocol), controller, keystore)
	return err
}
