// Package security checks TLS, SASL, Kerberos, ACLs and quotas with real clients. In the security suite, all clients log
// in to nodes that enforce ACLs and quotas. securing follows docs/secure/start.md under load.
package security
