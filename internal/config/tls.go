package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// tlsKeys are checked when a listener with TLS is opened, so that a broker without one starts whatever they say.
func tlsKeys() []key {
	return []key{
		{name: "ssl.keystore.location", typ: String, null: true, dynamic: true,
			access: Harmless(),
			doc: "PEM, PKCS12 or JKS file with one private key and its certificates, or a directory with " +
				"tls.key and tls.crt. A renewed file is used without a restart."},
		{name: "ssl.keystore.password", typ: Password, null: true, dynamic: true,
			access: Harmless(),
			doc:    "Password of a PKCS12 or JKS key store."},
		{name: "ssl.key.password", typ: Password, null: true, dynamic: true,
			access: Harmless(),
			doc:    "Password of the private key in JKS or in encrypted PEM. Defaults to ssl.keystore.password."},
		{name: "ssl.keystore.type", typ: String, def: "JKS", dynamic: true,
			access: Harmless(),
			doc:    "JKS, PKCS12 or PEM. The content of the store decides among them."},
		{name: "ssl.keystore.key", typ: Password, null: true, dynamic: true,
			access: Harmless(),
			doc:    "The private key as PEM text, in place of ssl.keystore.location."},
		{name: "ssl.keystore.certificate.chain", typ: Password, null: true, dynamic: true,
			access: Harmless(),
			doc:    "The certificates of ssl.keystore.key as PEM text."},
		{name: "ssl.truststore.location", typ: String, null: true, dynamic: true,
			access: By(Chooses).On(CertificateListeners),
			doc: "PEM, PKCS12 or JKS file with the authorities that sign the certificates of clients and other brokers. " +
				"In a directory it is ca.crt, or else tls.crt, which verifies only brokers."},
		{name: "ssl.truststore.password", typ: Password, null: true, dynamic: true,
			access: Harmless(),
			doc:    "Password of a PKCS12 or JKS trust store."},
		{name: "ssl.truststore.type", typ: String, def: "JKS", dynamic: true,
			access: Harmless(),
			doc:    "JKS, PKCS12 or PEM. The content of the store decides among them."},
		{name: "ssl.truststore.certificates", typ: Password, null: true, dynamic: true,
			access: By(Chooses).On(CertificateListeners),
			doc:    "The trusted certificates as PEM text, in place of ssl.truststore.location."},
		{name: "gregor.ssl.default.truststore.location", typ: String, null: true, hidden: true,
			access: By(Restricts).OnMechanism("OAUTHBEARER"),
			doc: "Authorities of an identity provider, ZooKeeper or other brokers if those have no trust store; never of " +
				"clients. Defaults to javax.net.ssl.trustStore in KAFKA_OPTS, or else to those of the system."},
		{name: "gregor.ssl.default.truststore.password", typ: Password, null: true, hidden: true,
			access: Harmless(),
			doc:    "Password of that store. Defaults to javax.net.ssl.trustStorePassword in KAFKA_OPTS."},
		{name: revocationListsKey, typ: String, null: true, hidden: true,
			access: By(Restricts).On(CertificateListeners),
			doc: "PEM or DER file with the revocation lists for certificates of clients and other brokers. It is reloaded " +
				"when it changes."},
		{name: "ssl.client.auth", typ: String, def: "none", dynamic: true,
			access: Access{Order: Ranked, Ranks: []string{"required"}, Where: TLSListeners,
				Protection: "client certificates"},
			doc: "Whether clients present a certificate: none, requested or required. Needs a trust store, and for " +
				"SASL_SSL the listener's prefix."},
		{name: "ssl.principal.mapping.rules", typ: String, def: "DEFAULT",
			access: By(Restricts).On(CertificateListeners),
			doc: "Rules that turn the subject of a certificate into a user name: RULE:pattern/replacement/[LU] in RE2 " +
				"syntax, or DEFAULT for the whole subject."},
	}
}

// tlsHandshakeKeys are checked like tlsKeys.
func tlsHandshakeKeys() []key {
	return []key{
		{name: "ssl.enabled.protocols", typ: List, def: "TLSv1.2,TLSv1.3", dynamic: true,
			access: Access{Order: MoreItems, Where: TLSListeners,
				Ranks: []string{"tlsv1.3", "tlsv1.2", "tlsv1.1", "tlsv1"}},
			doc: "TLS versions that a listener accepts. TLSv1 and TLSv1.1 can be added for old clients."},
		{name: "ssl.protocol", typ: String, def: "TLSv1.3", dynamic: true,
			access: Harmless(),
			doc:    "Highest TLS version of connections to other brokers."},
		{name: "ssl.cipher.suites", typ: List, dynamic: true,
			access: Access{Order: Restricts, Where: TLSListeners, SafeDefault: true},
			doc: "Allowed cipher suites, by their IANA names; empty for safe defaults. " +
				"TLS 1.3 needs TLS_AES_128_GCM_SHA256."},
		{name: "ssl.endpoint.identification.algorithm", typ: String, def: "https", dynamic: true,
			access: hostCheck().On(TLSListeners),
			doc:    "https checks that another broker's certificate names its host; empty accepts any trusted certificate."},
		{name: "ssl.allow.dn.changes", typ: Boolean, def: "false",
			access: TrueOpens().On(TLSListeners),
			doc:    "Accept a key store that is set at run time although its certificate has another subject."},
		{name: "ssl.allow.san.changes", typ: Boolean, def: "false",
			access: TrueOpens().On(TLSListeners),
			doc:    "Accept a key store that is set at run time although its certificate lacks some of the old host names."},
		{name: "ssl.provider", typ: String, null: true, dynamic: true,
			access: Harmless(),
			doc:    "Must be empty or SunJSSE: Java security providers cannot be loaded."},
		{name: "ssl.keymanager.algorithm", typ: String, def: "SunX509", dynamic: true,
			access: Harmless(),
			doc:    "Must be one of Java's own, such as SunX509 or PKIX. They all mean the same here."},
		{name: "ssl.trustmanager.algorithm", typ: String, def: "PKIX", dynamic: true,
			access: Harmless(),
			doc:    "Must be one of Java's own, such as SunX509 or PKIX. They all mean the same here."},
	}
}

// hostCheck declares a key that Kafka's users leave empty to accept a certificate for another host.
func hostCheck() Access {
	return Access{Order: Ranked, Ranks: []string{"https"}, EmptyIsAValue: true}
}

// unusedTLS reports the TLS settings that no listener uses, since their author probably believes that one does.
func (b *builder) unusedTLS() {
	s := b.server
	for _, name := range slices.Sorted(maps.Keys(b.static.Values)) {
		k := brokerCatalog().byName[cmp.Or(ofListener(name), name)]
		value := strings.TrimSpace(b.static.Values[name])
		if k == nil || k.idle != "" || !strings.HasPrefix(k.name, "ssl.") || value == "" || value == k.def {
			continue
		}
		applies := func(l Listener) bool {
			return name == k.name || strings.EqualFold(name, listenerPrefix+l.Name+"."+k.name)
		}
		secure := func(l Listener) bool { return applies(l) && s.Protocol(l.Name).TLS() }
		if s.HTTP.TLS && applies(s.HTTP.Listener) || s.Registry.TLS && applies(s.Registry.Listener) {
			continue
		}
		if slices.ContainsFunc(s.Listeners, applies) && !slices.ContainsFunc(s.Listeners, secure) {
			b.note(name, "has no effect: it applies to no listener with the security protocol SSL or SASL_SSL", false)
		}
	}
}
