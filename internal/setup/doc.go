// Package setup writes the directory of `chronik-server init`: certificates and settings for the
// nodes and users of a secured cluster. It also adds to that directory, and renews what is in it.
//
//	authority.json   the authorities with their keys, the hosts, and the secrets that nodes share
//	nodeN/           server.properties, keystore.pem, nodes-ca.pem, users-ca.pem, admin.token
//	users/NAME/      client.properties, keystore.pem, nodes-ca.pem
//
// Nodes and users have an authority each. The cluster port lets in whoever has a certificate of
// its authority, so a single one would give every user the power of a node.
//
// Settings are written once and then belong to the operator. Certificates are replaced by
// renaming, since running nodes read them. The package starts no goroutine and holds no lock.
package setup
