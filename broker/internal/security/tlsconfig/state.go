package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/config"
	"gregor/internal/login/keystore"
	"gregor/internal/login/tlssettings"
)

const (
	clientAuthKey = "ssl.client.auth"
	rulesKey      = "ssl.principal.mapping.rules"
	allowDNKey    = "ssl.allow.dn.changes"
	allowSANKey   = "ssl.allow.san.changes"
)

// state is what a listener's settings and files gave at one time. Only its revocation lists can change.
type state struct {
	settings
	files     filewatch.Versions  // from before the files were read
	chain     []*x509.Certificate // the broker's own certificate comes first
	server    *tls.Config
	client    *tls.Config // without ServerName and verification
	checkHost bool
	rules     principalRules
	warnings  []string
	wrongHost string // the warning that the certificate lacks the advertised host, if it does

	peers  *certexpiry.Peers // passed on to the next state
	stores certexpiry.Stores

	revoked     atomic.Pointer[keystore.Revocations] // nil without a file
	authorities []*x509.Certificate                  // verify the revocation lists
}

func load(s settings, peers *certexpiry.Peers) (*state, error) {
	st := &state{settings: s, files: filewatch.Stat(s.paths()...), peers: peers}
	if err := s.checkProviders(); err != nil {
		return nil, err
	}
	var err error
	if st.rules, err = parsePrincipalRules(s.get(rulesKey).Value); err != nil {
		return nil, s.get(rulesKey).Errorf("%v", err)
	}
	get := tlssettings.Lookup(s.get)
	trust, warning, err := get.Trust(keystore.Clients)
	if err != nil {
		return nil, err
	}
	identity, unused, err := get.Identity()
	if err != nil {
		return nil, err
	}
	st.addWarnings(warning, unused)
	if identity == nil {
		return nil, get.KeySource().Errorf("listener %s uses %s and needs a key store; name a PEM, PKCS12 or JKS file "+
			"with its key and certificate, or make one with gregor security init", s.listener, s.protocol)
	}
	for _, der := range identity.Certificate {
		c, err := keystore.ParseCertificate(der)
		if err != nil {
			return nil, get.KeySource().Errorf("%v", err)
		}
		st.chain = append(st.chain, c)
	}
	if err := st.configureServer(trust.Pool, identity); err != nil {
		return nil, err
	}
	if s.interBroker {
		if trust, warning, err = get.Trust(keystore.Servers); err != nil {
			return nil, err
		}
		st.addWarnings(warning)
		if st.client, st.checkHost, err = get.ClientConfig(trust.Pool, identity); err != nil {
			return nil, err
		}
		st.checkAsPeer()
	} else if s.inQuorum && !s.console {
		st.configureOptionalClient(identity)
	}
	if err := st.configureRevocation(); err != nil {
		return nil, err
	}
	st.checkAdvertised()
	st.watchExpiry(trust)
	return st, nil
}

// configureOptionalClient leaves the client nil after an error. The listener may be only for applications, and then
// its settings need not suit a client.
func (st *state) configureOptionalClient(identity *tls.Certificate) {
	get := tlssettings.Lookup(st.get)
	if trust, _, err := get.Trust(keystore.Servers); err == nil {
		st.client, st.checkHost, _ = get.ClientConfig(trust.Pool, identity)
	}
}

func (st *state) watchExpiry(trust tlssettings.Trust) {
	st.stores = certexpiry.Stores{
		User: "listener " + st.listener, KeyStore: tlssettings.Describe(st.keySource()),
		TrustStore: tlssettings.Describe(trust.Source),
		Own:        certexpiry.Path(st.chain, trust.Authorities), Trusted: trust.Authorities,
	}
	if st.server.ClientAuth != tls.NoClientCert || st.interBroker {
		st.stores.Peers = st.peers
		st.peers.Observe(st.server)
	}
	if st.interBroker {
		st.peers.Observe(st.client)
	}
}

func (st *state) configureServer(roots *x509.CertPool, identity *tls.Certificate) error {
	allowed, err := tlssettings.Lookup(st.get).ServerProtocols()
	if err != nil {
		return err
	}
	if len(allowed.Unknown) > 0 {
		st.warn("gregor does not have %s; clients must support another of %s and %s",
			strings.Join(allowed.Unknown, ", "), tlssettings.ProtocolsKey, tlssettings.SuitesKey)
	}
	if slices.Min(allowed.Versions) < tls.VersionTLS12 {
		st.warn("TLS 1.0 and 1.1 are no longer safe; remove them from %s unless a client needs them", tlssettings.ProtocolsKey)
	}
	st.server = allowed.Config("client")
	st.server.Certificates, st.server.ClientCAs = []tls.Certificate{*identity}, roots
	// A resumed session would keep a certificate that the trust store may no longer accept.
	st.server.SessionTicketsDisabled = true
	// Small first records help a browser render early. Here they would only add system calls.
	st.server.DynamicRecordSizingDisabled = true
	st.server.ClientAuth, err = st.clientAuth(roots != nil)
	return err
}

func (st *state) clientAuth(hasTrustStore bool) (tls.ClientAuthType, error) {
	s := st.get(clientAuthKey)
	mode, known := map[string]tls.ClientAuthType{
		"none":      tls.NoClientCert,
		"requested": tls.VerifyClientCertIfGiven,
		"required":  tls.RequireAndVerifyClientCert,
	}[strings.ToLower(s.Value)]
	switch {
	case !known:
		return 0, s.Errorf("must be none, requested or required")
	case mode == tls.NoClientCert:
	case st.protocol.SASL() && s.Scope < config.ScopeListener: // KIP-684
		st.warn("as in Kafka, %s=%s does not apply to a SASL_SSL listener; to ask for certificates here, set %s",
			s.Key, s.Value, st.prefixed(clientAuthKey))
		return tls.NoClientCert, nil
	case !hasTrustStore:
		return 0, s.Errorf("needs a trust store, or any certificate of a public authority would be let in; set %s "+
			"to a file with the clients' authority", trustStore+".location")
	}
	return mode, nil
}

func (st *state) warn(format string, args ...any) {
	st.warnings = append(st.warnings, fmt.Sprintf(format, args...))
}

// addWarnings passes over those that are empty or known.
func (st *state) addWarnings(warnings ...string) {
	for _, w := range warnings {
		if w != "" && !slices.Contains(st.warnings, w) {
			st.warnings = append(st.warnings, w)
		}
	}
}

func (st *state) checkAdvertised() {
	switch {
	case st.console:
	case st.host == "" && len(st.chain[0].IPAddresses) == 0:
		st.warn("clients may be told an IP address, but the certificate is for %q; set advertised.listeners",
			hostNames(st.chain[0]))
	case st.host != "" && tlssettings.VerifyHost(st.chain, st.host) != nil:
		st.warn("clients are told to connect to %q, but the certificate is for %q, so they will refuse it; "+
			"correct advertised.listeners or add the name to the certificate", st.host, hostNames(st.chain[0]))
		st.wrongHost = st.warnings[len(st.warnings)-1]
	}
}

// checkAsPeer warns of what would keep brokers with the same settings from connecting to each other.
func (st *state) checkAsPeer() {
	if err := st.verifyAsPeer(); err != nil {
		st.warn("brokers with this trust store will refuse this certificate (%v); add its authority to %s, and allow "+
			"both serverAuth and clientAuth in its extended key usage", err, trustStore+".location")
	}
}

func (st *state) verifyAsPeer() error {
	_, err := tlssettings.VerifyChain(st.chain, st.client.RootCAs, x509.ExtKeyUsageServerAuth)
	if err == nil && st.server.ClientAuth != tls.NoClientCert {
		_, err = tlssettings.VerifyChain(st.chain, st.server.ClientCAs, x509.ExtKeyUsageClientAuth)
	}
	return err
}

// hostNames returns the hosts that a certificate is valid for.
func hostNames(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	if len(names) == 0 && c.Subject.CommonName != "" {
		names = append(names, c.Subject.CommonName)
	}
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
