// Package setup writes the directory of "chronik-server init": certificates and settings for the nodes and users of a
// secured cluster. It also adds nodes and users to that directory, and renews the certificates.
//
//	authority.json   the certificate authorities (CAs) with their keys, the hosts, and the secrets that nodes share
//	nodeN/           server.properties, keystore.pem, nodes-ca.pem, users-ca.pem, admin.token
//	users/NAME/      client.properties, librdkafka.properties, keystore.pem, nodes-ca.pem
//	prometheus/      prometheus.yml, a file of targets for each node, nodes-ca.pem, admin.token
//
// Nodes and users have separate CAs. The cluster port accepts any certificate of its CA, so a shared CA would give every
// user the privileges of a node.
//
// Below /etc/chronik, on a machine with the .deb or .rpm, the nodes' directories belong to the service's user, and their
// data goes to /var/lib/chronik.
//
// Settings are written once, and then belong to the operator. Certificates are replaced by an atomic rename, because
// running nodes read them. The package starts no goroutine and holds no lock.
package setup
