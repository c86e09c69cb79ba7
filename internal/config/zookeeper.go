package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// ZooKeeper is how to reach the metadata when it is kept there, the keys zookeeper.*.
type ZooKeeper struct {
	// Connect is zookeeper.connect: host:port,host:port/chroot. Empty keeps the metadata in the data directory.
	Connect string
	// SessionTimeout is how long the broker's nodes outlive its last word.
	SessionTimeout time.Duration
	// ConnectionTimeout is how long a start waits for ZooKeeper.
	ConnectionTimeout time.Duration
	// SetACL makes nodes that only this user can change.
	SetACL bool
	// Digest is user:password, or empty.
	Digest string
	// GenerateID says that a broker without broker.id and without a data directory of its own gets the next id above ReservedIDs of the cluster.
	GenerateID  bool
	ReservedIDs int32
	// TLS is nil for a connection without.
	TLS *ZooKeeperTLS
}

// ZooKeeperTLS are the keys zookeeper.ssl.*. The stores have not been read yet.
type ZooKeeperTLS struct {
	// Keystore has the broker's private key and certificates; empty for none.
	Keystore string
	// Truststore has the certificates that are trusted; empty for the system's.
	Truststore string
	// Protocols are TLSv1.2, TLSv1.3 or both.
	Protocols []string
	// CipherSuites by their IANA names; empty takes the library's.
	CipherSuites []string
	// CheckHost compares the server's certificate with the name in Connect.
	CheckHost bool
}

func zookeeperKeys() []key {
	return []key{
		{name: "zookeeper.connect", typ: String, null: true, access: Unrelated(),
			doc: "ZooKeeper that has the metadata, as HOST:PORT,HOST:PORT/PATH; the path is made if it is missing. Without it the metadata is in the data directory."},
		{name: "zookeeper.session.timeout.ms", typ: Int, def: "18000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds without a heartbeat after which ZooKeeper considers this broker dead."},
		{name: "zookeeper.connection.timeout.ms", typ: Int, null: true, rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds that a start waits for ZooKeeper; zookeeper.session.timeout.ms unless set."},
		{name: "broker.id.generation.enable", typ: Boolean, def: "true", access: Unrelated(),
			doc: "With zookeeper.connect: a broker without broker.id gets the next free one above reserved.broker.max.id, and keeps it in its log directories."},
		{name: "reserved.broker.max.id", typ: Int, def: "1000", rule: atLeast(0), access: Unrelated(), doc: "With zookeeper.connect: the largest broker.id that may be given, since those above are generated."},
		{name: "zookeeper.set.acl", typ: Boolean, def: "false",
			access: TrueProtects().On(WithZooKeeper),
			doc:    "Restrict writes to new nodes, and reads of secrets, to this user. Needs a JAAS Client section, gregor.zookeeper.digest or a key store."},
		{name: "gregor.zookeeper.digest", typ: Password, null: true,
			access: Harmless(),
			doc:    "user:password for ZooKeeper's digest authentication. For SASL, use the Client section of the JAAS file."},
		{name: "zookeeper.ssl.client.enable", typ: Boolean, def: "false",
			access: TrueProtects().On(WithZooKeeper),
			doc:    "Connect to ZooKeeper with TLS."},
		{name: "zookeeper.ssl.keystore.location", typ: String, null: true,
			access: Harmless(),
			doc:    "PEM, PKCS12 or JKS file with the client certificate and its private key."},
		{name: "zookeeper.ssl.keystore.type", typ: String, null: true,
			access: Harmless(),
			doc:    "JKS, PKCS12 or PEM. The content of the store decides among them."},
		{name: "zookeeper.ssl.keystore.password", typ: Password, null: true,
			access: Harmless(),
			doc:    "Password of the key store and of its private key."},
		{name: "zookeeper.ssl.truststore.location", typ: String, null: true,
			access: By(Restricts).On(WithZooKeeperTLS),
			doc:    "PEM, PKCS12 or JKS file with the trusted CA certificates. Defaults to those of the system."},
		{name: "zookeeper.ssl.truststore.type", typ: String, null: true,
			access: Harmless(),
			doc:    "JKS, PKCS12 or PEM. The content of the store decides among them."},
		{name: "zookeeper.ssl.truststore.password", typ: Password, null: true,
			access: Harmless(),
			doc:    "Password of a PKCS12 or JKS trust store."},
		{name: "zookeeper.ssl.protocol", typ: String, def: "TLSv1.2", rule: oneOf{"TLSv1.2", "TLSv1.3", "TLS"},
			access: Harmless(),
			doc:    "TLS version, when zookeeper.ssl.enabled.protocols is not set; TLS is any."},
		{name: "zookeeper.ssl.enabled.protocols", typ: List, null: true, rule: oneOf{"TLSv1.2", "TLSv1.3"},
			access: Harmless(),
			doc:    "TLS versions that may be used."},
		{name: "zookeeper.ssl.cipher.suites", typ: List, null: true,
			access: Harmless(),
			doc:    "Cipher suites that may be used, by their IANA names."},
		{name: "zookeeper.ssl.endpoint.identification.algorithm", typ: String, def: "HTTPS",
			access: hostCheck().On(WithZooKeeperTLS),
			doc:    "HTTPS compares the host name with ZooKeeper's certificate, empty does not."},
		{name: "zookeeper.ssl.crl.enable", typ: Boolean, def: "false", rule: notBuilt{},
			access: Harmless(),
			doc:    "Must be false: ZooKeeper's certificate is not checked for revocation."},
		{name: "zookeeper.ssl.ocsp.enable", typ: Boolean, def: "false", rule: notBuilt{},
			access: Harmless(),
			doc:    "Must be false: OCSP is not supported."},
	}
}

// notBuilt is a switch that must stay off: what it would protect from is not noticed.
type notBuilt struct{}

func (notBuilt) problem(v any) (string, string) {
	if on, ok := v.(bool); ok && on {
		return "", "Revoked certificates are not looked for"
	}
	return "", ""
}

func (notBuilt) allowed() string { return "false" }

// zookeeper fills and checks what belongs together.
func (b *builder) zookeeper() {
	s := b.server
	z := &s.ZooKeeper
	z.Connect = s.text("zookeeper.connect")
	z.SessionTimeout = s.duration("zookeeper.session.timeout.ms")
	if z.ConnectionTimeout = s.duration("zookeeper.connection.timeout.ms"); z.ConnectionTimeout == 0 {
		z.ConnectionTimeout = z.SessionTimeout
	}
	z.SetACL, z.Digest = s.boolean("zookeeper.set.acl"), s.text("gregor.zookeeper.digest")
	z.GenerateID, z.ReservedIDs = s.boolean("broker.id.generation.enable"), int32(s.integer("reserved.broker.max.id"))
	if z.Connect == "" {
		return
	}
	if z.GenerateID && s.NodeID > z.ReservedIDs {
		b.fail("broker.id", fmt.Sprintf("is above reserved.broker.max.id=%d, and ids above that are generated; raise it or set broker.id.generation.enable=false", z.ReservedIDs))
	}
	if s.boolean("zookeeper.ssl.client.enable") {
		z.TLS = b.zookeeperTLS()
	}
	if user, _, ok := strings.Cut(z.Digest, ":"); z.Digest != "" && (!ok || user == "") {
		b.fail("gregor.zookeeper.digest", "is not user:password")
	}
	if z.SetACL && z.Digest == "" && s.text("gregor.jaas.config.file") == "" && (z.TLS == nil || z.TLS.Keystore == "") {
		b.fail("zookeeper.set.acl", "needs a user, or nobody could change what is made; set gregor.zookeeper.digest=user:password, or zookeeper.ssl.keystore.location, "+
			"or gregor.jaas.config.file with a Client section")
	}
	if !z.SetACL && s.storesAccessRules() {
		b.warn("zookeeper.set.acl", "lets anyone who can reach ZooKeeper read SCRAM credentials and change them and the "+
			"ACLs; set it to true, or keep ZooKeeper on a network that only the brokers can reach")
	}
}

// storesAccessRules reports whether the metadata decides who may log in, or what they may do.
func (s *Server) storesAccessRules() bool {
	return s.text("authorizer.class.name") != "" || slices.ContainsFunc(s.Listeners, func(l Listener) bool {
		return s.Protocol(l.Name).SASL() && strings.Contains(s.Lookup(l.Name, "", "sasl.enabled.mechanisms").Value, "SCRAM")
	})
}

func (b *builder) zookeeperTLS() *ZooKeeperTLS {
	s := b.server
	t := &ZooKeeperTLS{Keystore: s.text("zookeeper.ssl.keystore.location"), Truststore: s.text("zookeeper.ssl.truststore.location"),
		CipherSuites: s.list("zookeeper.ssl.cipher.suites"), Protocols: s.list("zookeeper.ssl.enabled.protocols")}
	if len(t.Protocols) == 0 {
		t.Protocols = []string{s.text("zookeeper.ssl.protocol")}
		if slices.Contains(t.Protocols, "TLS") {
			t.Protocols = []string{"TLSv1.2", "TLSv1.3"}
		}
	}
	switch algorithm := s.text("zookeeper.ssl.endpoint.identification.algorithm"); strings.ToUpper(algorithm) {
	case "HTTPS":
		t.CheckHost = true
	case "":
	default:
		b.fail("zookeeper.ssl.endpoint.identification.algorithm", "is not known; allowed: HTTPS, or empty for none")
	}
	return t
}
