package settings

// processTable holds chronik's own settings, which clients do not see, sorted by name.
var processTable = inScope(ProcessScope, []Definition{
	{Name: "admin.addr", Type: String, Default: "localhost:19092",
		Doc: "The admin listener, as host:port, which serves metrics, health checks and debug pages; none disables it. " +
			"By default it is on loopback, 10000 above the port of the first listener. With security on, other machines get only " +
			"health and metrics. admin.token.file or admin.ssl.truststore.location protects all pages. " +
			"It also serves the console, which has its own access rules."},
	{Name: "admin.allowed.hosts", Type: List, Default: "",
		Doc: "Further host names under which browsers may read metrics and debug pages, if admin.addr is on loopback and has neither " +
			"TLS nor a token; * allows all. The node's advertised names and that of console.url need not be listed."},
	{Name: "admin." + TrustedProxies, Type: List, Default: "",
		Doc: "The addresses or networks of the load balancers that send the PROXY protocol to admin.addr, and so to the console."},
	{Name: "admin.ssl.keystore.location", Type: String, Null: true,
		Doc: "A file (PEM, JKS or PKCS#12) with a certificate and its private key, or a directory with tls.crt and tls.key. " +
			"If set, the admin listener uses HTTPS."},
	{Name: "admin.ssl.keystore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of admin.ssl.keystore.location."},
	{Name: "admin.ssl.truststore.location", Type: String, Null: true,
		Doc: "A file (PEM, JKS or PKCS#12) with CA certificates. If set, metrics and debug pages require a client certificate signed by " +
			"one of them, or the token of admin.token.file."},
	{Name: "admin.ssl.truststore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of admin.ssl.truststore.location."},
	{Name: "admin.token.file", Type: String, Null: true,
		Doc: "A file with a token that metrics and debug pages require, as Authorization: Bearer TOKEN."},
	{Name: "adopt.absent.brokers", Type: List, Default: "",
		Doc: "The ids of Kafka brokers that are gone for good. The first start after chronik-server adopt does not wait for them. " +
			"Set it on the voters."},
	{Name: "advertised.addr", Type: String, Null: true,
		Doc: "The host that clients are told to connect to: a short form of advertised.listeners. Any host but loopback also makes the " +
			"default listener bind to every interface. With auto, each client is told the address that it connected to, " +
			"and for other nodes their address on the same network, among those they had at startup. auto does not work through NAT, " +
			"such as the published ports of containers."},
	{Name: "audit.log.destination", Type: String, Default: "none", rule: oneOf("none", "file", "topic"),
		Doc: "Where the audit log is written, one JSON line per event: nowhere, to audit.log.file, or to the topic __audit."},
	{Name: "audit.log.events", Type: List, Default: "authentication,denial,administration",
		rule: oneOf("authentication", "denial", "administration"),
		Doc:  "The kinds of events that the audit log records."},
	{Name: "audit.log.file", Type: String, Null: true,
		Doc: "The file for audit.log.destination=file. If unset, audit.log in the data directory."},
	{Name: "audit.log.file.rotate.bytes", Type: Long, Default: "0", rule: atLeast(0),
		Doc: "The size at which the audit log's file gets the suffix .old, and replaces the previous such file; 0 means never."},
	{Name: "bootstrap", Type: Boolean, Default: "false",
		Doc: "Whether a node with an empty data directory starts a new cluster with its peers. It has no effect once there is data."},
	{Name: "cluster.previous.secret", Type: Password, Null: true, Sensitive: true,
		Doc: "The value that cluster.secret, or the password between brokers, had before. Set it while you change that value node by node."},
	{Name: "cluster.secret", Type: Password, Null: true, Sensitive: true,
		Doc: "A secret of at least 16 bytes that all nodes share. The cluster port then uses TLS, and admits only nodes that know it. " +
			"If unset, a cluster with logins or ACLs takes the password between brokers from its JAAS configuration."},
	{Name: "cluster.ssl.ca.file", Type: String, Null: true,
		Doc: "The CA certificates (PEM, JKS or PKCS#12) for TLS between nodes. The cluster port accepts every certificate that they " +
			"have signed, and no other. Set it together with cluster.ssl.certificate.file and cluster.ssl.key.file."},
	{Name: "cluster.ssl.certificate.file", Type: String, Null: true,
		Doc: "This node's certificate (PEM, JKS or PKCS#12), which it presents to other nodes both as server and as client."},
	{Name: "cluster.ssl.key.file", Type: String, Null: true,
		Doc: "The private key of cluster.ssl.certificate.file; with JKS or PKCS#12 the same file."},
	{Name: "cluster.ssl.key.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of the private key in cluster.ssl.key.file, if the key has its own."},
	{Name: "cluster.ssl.keystore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of cluster.ssl.key.file in JKS or PKCS#12."},
	{Name: "cluster.ssl.required", Type: Boolean, Default: "true",
		Doc: "Whether the cluster port requires TLS and a proof, if the node has certificates or a secret for it, or has logins or ACLs. " +
			"false keeps the port open to anybody; use it while you secure a running cluster node by node."},
	{Name: "cluster.ssl.truststore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of cluster.ssl.ca.file in JKS or PKCS#12."},
	{Name: "console.anonymous.changes.enable", Type: Boolean, Default: "false",
		Doc: "Whether the console of a cluster without security may make changes. With security on, ACLs decide."},
	{Name: "console.anonymous.remote.enable", Type: Boolean, Default: "false",
		Doc: "Whether the console of a cluster without security accepts requests from other machines, proxies and a container's host. " +
			"Everybody who reaches admin.addr can then read all records."},
	{Name: "console.enable", Type: Boolean, Default: "true",
		Doc: "Whether the web console is served at admin.addr."},
	{Name: "console.listener.name", Type: String, Null: true,
		Doc: "The listener through which the console connects to the nodes. If unset, the first that supports logins, " +
			"preferring TLS and SCRAM; without security, inter.broker.listener.name or else the first listener."},
	{Name: "console.oidc.audience", Type: String, Null: true,
		Doc: "The API for which the console requests tokens; Auth0 needs it. If unset, it is sasl.oauthbearer.expected.audience, " +
			"if that has one value. With none, no audience is requested."},
	{Name: "console.oidc.client.id", Type: String, Null: true,
		Doc: "The console's client id at the OpenID provider. Its redirect URI is console.url followed by console/api/oidc-callback."},
	{Name: "console.oidc.client.secret", Type: Password, Null: true, Sensitive: true,
		Doc: "The secret of console.oidc.client.id. If unset, the console is a public client."},
	{Name: "console.oidc.issuer.url", Type: String, Null: true,
		Doc: "The OpenID provider for single sign-on to the console. A listener's OAUTHBEARER must accept its access tokens. " +
			"It needs console.oidc.client.id and console.url."},
	{Name: "console.oidc.scope", Type: String, Default: "openid",
		Doc: "The scopes that the console requests, separated by spaces. Some providers need offline_access for a " +
			"session to outlast its first token."},
	{Name: "console.schema.registry.basic.auth.user.info", Type: Password, Null: true, Sensitive: true,
		Doc: "The user and password for console.schema.registry.url, as user:password."},
	{Name: "console.schema.registry.bearer.auth.token", Type: Password, Null: true, Sensitive: true,
		Doc: "A bearer token for console.schema.registry.url."},
	{Name: "console.schema.registry.ssl.ca.location", Type: String, Null: true,
		Doc: "A PEM file with the CA certificates by which the console verifies console.schema.registry.url. If unset, the system's CAs."},
	{Name: "console.schema.registry.ssl.certificate.location", Type: String, Null: true,
		Doc: "A PEM file with the client certificate and its key for console.schema.registry.url."},
	{Name: "console.schema.registry.url", Type: String, Null: true,
		Doc: "An external schema registry that the console reads in place of the cluster's own, as one URL or several with commas. " +
			"Every user of the console can then read all its schemas, and nobody can change them there."},
	{Name: "console.session.idle.ms", Type: Long, Default: "3600000", rule: atLeast(1000),
		Doc: "How long a console session may be idle. Pages that refresh themselves and live tails do not count as activity."},
	{Name: "console.session.max.ms", Type: Long, Default: "43200000", rule: atLeast(1000),
		Doc: "The maximum lifetime of a console session."},
	{Name: "console.ssl.truststore.location", Type: String, Null: true,
		Doc: "A file (PEM, JKS or PKCS#12) with the CA certificates by which the console and http.addr verify the listeners of " +
			"other nodes. If unset, the system's CAs, plus cluster.ssl.ca.file or else the listener's truststore."},
	{Name: "console.ssl.truststore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of console.ssl.truststore.location."},
	{Name: "console.trusted.proxies", Type: List, Default: "",
		Doc: "The addresses or networks of the reverse proxies in front of the console, such as 127.0.0.1,10.0.0.0/24. " +
			"Each must append to X-Forwarded-For. Host ACLs and the audit log then see the address that it gives."},
	{Name: "console.url", Type: String, Null: true,
		Doc: "The address at which people open this node's console, such as https://kafka.example.com/. It is needed behind a proxy, " +
			"and for single sign-on."},
	{Name: "dynamic.listener.config.enable", Type: Boolean, Default: "true",
		Doc: "Whether TLS settings, SASL settings and connection limits that were set at run time apply. " +
			"Start a node with false if they lock you out, and unset them."},
	{Name: "http.addr", Type: String, Null: true,
		Doc: "The HTTP listener, as host:port, which serves the Schema Registry and records. If unset or none, there is none. " +
			"Separate several addresses with commas. One that begins with schemas:// or records:// serves only that."},
	{Name: "http.anonymous.enable", Type: Boolean, Null: true,
		Doc: "Whether http.addr serves requests without a login, as User:ANONYMOUS. If unset, it does unless a listener " +
			"authenticates its clients or http.ssl.truststore.location is set."},
	{Name: "http.listener.name", Type: String, Null: true,
		Doc: "The listener whose passwords, tokens and ssl.principal.mapping.rules apply at http.addr, and through which records reach " +
			"the nodes. If unset, one that needs no certificate, preferring SASL, then TLS, then SCRAM."},
	{Name: "http.max.bytes.per.user", Type: Long, Default: "-1", rule: orMinusOne(),
		Doc: "The memory that one user's requests to http.addr and to the console may take on a node. All users together get twice " +
			"as much. The numbers of connections and of requests at a time follow it. -1 means half of queued.max.request.bytes, " +
			"or three quarters of it up to 48 MiB. It is at least 32 MiB."},
	{Name: "http.plaintext.logins.enable", Type: Boolean, Default: "false",
		Doc: "Whether http.addr takes passwords and tokens from other machines without TLS, as it must behind a proxy that has the TLS."},
	{Name: "http." + TrustedProxies, Type: List, Default: "",
		Doc: "The addresses or networks of the load balancers that send the PROXY protocol to http.addr."},
	{Name: "http.ssl.keystore.location", Type: String, Null: true,
		Doc: "A file (PEM, JKS or PKCS#12) with a certificate and its private key, or a directory with tls.crt and tls.key. " +
			"If set, http.addr uses HTTPS."},
	{Name: "http.ssl.keystore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of http.ssl.keystore.location."},
	{Name: "http.ssl.truststore.location", Type: String, Null: true,
		Doc: "A file (PEM, JKS or PKCS#12) with CA certificates. A client certificate signed by one of them is a login at http.addr."},
	{Name: "http.ssl.truststore.password", Type: Password, Null: true, Sensitive: true,
		Doc: "The password of http.ssl.truststore.location."},
	{Name: "http.trusted.proxies", Type: List, Default: "",
		Doc: "The addresses or networks of the reverse proxies in front of http.addr. Each must append to X-Forwarded-For. " +
			"Failed logins, host ACLs and the audit log then go by the address that it gives. If empty, only failed logins do, " +
			"for the proxies of console.trusted.proxies."},
	{Name: "initial.scram.credentials", Type: Password, Null: true, Sensitive: true,
		Doc: "The first users of a cluster that has never had any, as SCRAM-SHA-512=[name=NAME,password=PASSWORD], " +
			"with semicolons between several. It is the counterpart of kafka-storage format --add-scram."},
	{Name: "java.security.auth.login.config", Type: String, Null: true,
		Doc: "A JAAS file with the users of PLAIN and the keytab of GSSAPI, in the section KafkaServer, or name.KafkaServer for one " +
			"listener. -Djava.security.auth.login.config in KAFKA_OPTS sets it too."},
	{Name: "java.security.krb5.conf", Type: String, Null: true,
		Doc: "The krb5.conf with the default_realm and clockskew for GSSAPI. If unset, /etc/krb5.conf, if that exists. " +
			"-Djava.security.krb5.conf in KAFKA_OPTS sets it too."},
	{Name: "kafka.port", Type: Int, Default: "9092", rule: between(0, 65535),
		Doc: "The port that clients connect to: a short form of listeners. 0 picks a free port."},
	{Name: "log.format", Type: String, Default: "auto", rule: oneOf("auto", "text", "json"),
		Doc: "The format of the node's log; auto is text on a terminal and JSON elsewhere."},
	{Name: "log.level", Type: String, Default: "info", rule: oneOf("debug", "info", "warn", "error"),
		Doc: "The minimum level of the node's log."},
	{Name: "mirror.schema.registry.allowed.urls", Type: List, Null: true,
		Doc: "The only URLs of schema registries that mirrors may read. If it is unset, a mirror may name any, and if it is empty, none."},
	{Name: "mirror.secret.key", Type: Password, Null: true, Sensitive: true,
		Doc: "A secret that encrypts the logins of mirrors in the metadata. Without it, a mirror's source can have no password, token or " +
			"client key. Use the same value on all nodes."},
	{Name: "org.apache.kafka.sasl.oauthbearer.allowed.urls", Type: List, Default: "",
		Doc: "The OAuth token endpoints that a mirror's login may name. Use the same list on all nodes. " +
			"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls in KAFKA_OPTS sets it too."},
	{Name: "peers", Type: List, Default: "",
		Doc: "The other nodes of the cluster, as id@host:port,id@host:port, with the ports of their raft.addr. " +
			"It makes this node part of a cluster, as the command raft-cluster does."},
	{Name: "raft.addr", Type: String, Default: "localhost:9192",
		Doc: "The cluster port, as host:port, which other nodes connect to for metadata and replication; clients never use it. " +
			"An empty host means every interface, and localhost both loopback addresses. With controller.quorum.voters, the default is " +
			"the controller listener, or on a broker without one, 100 above the port of the listener between brokers."},
	{Name: "remote.log.cache.bytes", Type: Long, Default: "-1", rule: orMinusOne(),
		Doc: "The memory for records that are read from the object store. -1 means an eighth of the available memory, " +
			"between 32 and 512 MiB."},
	{Name: "remote.restore.secret.key", Type: Password, Null: true, Sensitive: true,
		Doc: "A secret that encrypts users' SCRAM keys in restore points. Without it, restore points leave the users out. " +
			"Use the same value on all nodes, and keep it elsewhere too: " +
			"the cluster that restores needs it."},
	{Name: "remote.storage.addressing", Type: String, Default: "auto", rule: oneOf("auto", "path", "virtual"),
		Doc: "Whether S3 requests name the bucket in the path or in the host name (virtual). auto means the host name for Amazon, " +
			"Google and Alibaba, and the path for other endpoints."},
	{Name: "remote.storage.ca.file", Type: String, Null: true,
		Doc: "A PEM file with CA certificates that verify remote.storage.endpoint, besides the system's."},
	{Name: "remote.storage.credentials.file", Type: String, Null: true,
		Doc: "A file with the object store's credentials, instead of the environment's: for S3 in the format of ~/.aws/credentials, " +
			"for Azure a connection string. It is read again within a minute of a change."},
	{Name: "remote.storage.credentials.instance.enable", Type: Boolean, Default: "false",
		Doc: "Whether the metadata service of the instance or container is asked for credentials if there are no others: " +
			"an EC2 or ECS role, EKS Pod Identity, or Azure's managed identity."},
	{Name: "remote.storage.encryption", Type: String, Default: "default", rule: oneOf("default", "AES256", "aws:kms"),
		Doc: "The server-side encryption that S3 is asked for: the bucket's default, S3's own keys (AES256), or a key in KMS."},
	{Name: "remote.storage.encryption.key.id", Type: String, Null: true,
		Doc: "The KMS key for remote.storage.encryption=aws:kms, or the encryption scope on Azure."},
	{Name: "remote.storage.endpoint", Type: String, Null: true,
		Doc: "The object store's server, as https://host:port. If unset, Amazon's for the region, or Azure's for the account."},
	{Name: "remote.storage.profile.name", Type: String, Null: true,
		Doc: "The profile in remote.storage.credentials.file, or else in ~/.aws/credentials. If unset, AWS_PROFILE, or default."},
	{Name: "remote.storage.region", Type: String, Null: true,
		Doc: "The region of the S3 bucket. If unset, AWS_REGION, or else the store is asked."},
	{Name: "secret.files.check.enable", Type: Boolean, Default: "true",
		Doc: "Whether startup fails if other users can read a file with keys or passwords. Unless this is set, it is only a warning " +
			"in the container image."},
})
