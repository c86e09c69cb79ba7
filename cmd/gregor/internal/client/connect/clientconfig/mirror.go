package clientconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"gregor/internal/login/clientauth"
	"gregor/internal/login/keystore"
	"gregor/internal/protocol/mirrorapi"
)

// MirrorSource returns the connection in the form that brokers store for a link. They open none of the user's files, so
// stores become inline PEM, a keytab is sent along, and a login that depends on another file is refused.
func (c Config) MirrorSource(servers []string) (_ *mirrorapi.Source, err error) {
	f, s := c.source, &mirrorapi.Source{Servers: servers, Protocol: c.Protocol(), ClientID: c.ClientID}
	if s.TLS, err = f.inlineTLS(f.Values, c.TLS); err != nil || c.SASL == nil {
		return s, err
	}
	switch s.Mechanism = c.SASL.Name(); s.Mechanism {
	case kerberosMechanism:
		s.Kerberos, err = f.inlineKerberos(c.SASL.(*ticketMechanism))
	case iamMechanism:
		s.BrokerAWS = c.login.AWSKeys != nil
		if !s.BrokerAWS {
			s.AWS = new(mirrorapi.AWS(c.login.AWS))
		}
	case bearerMechanism:
		s.OAuth, err = f.inlineOAuth(c.module, c.login.OAuth)
	default:
		s.User, s.Password, s.TokenAuth = c.login.User, c.login.Password, c.login.TokenAuth
	}
	return s, err
}

// inlineTLS returns settings without paths that give the same configuration. It returns nil if there is none.
func (f file) inlineTLS(settings map[string]string, config *tls.Config) (map[string]string, error) {
	if config == nil {
		return nil, nil
	}
	settings, _ = f.withJavaTrust(settings)
	inline := map[string]string{}
	for _, key := range []string{
		inlineTrustKey, "ssl.endpoint.identification.algorithm", "ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites",
	} {
		if value, ok := settings[key]; ok { // an empty algorithm turns the check of the host off
			inline[key] = strings.TrimSpace(value)
		}
	}
	if path := strings.TrimSpace(settings[trustStoreKey]); path != "" {
		var roots [][]byte
		store, err := keystore.ReadFile(path, strings.TrimSpace(settings[trustPasswordKey]))
		if err == nil {
			roots, err = store.Roots(keystore.Servers)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		inline[inlineTrustKey] = encodePEM("CERTIFICATE", roots...)
	}
	if len(config.Certificates) > 0 {
		identity := config.Certificates[0]
		key, err := x509.MarshalPKCS8PrivateKey(identity.PrivateKey)
		if err != nil {
			return nil, f.errorf("ssl.keystore.location", "%w", err)
		}
		inline[inlineKeyKey] = encodePEM("PRIVATE KEY", key)
		inline[inlineChainKey] = encodePEM("CERTIFICATE", identity.Certificate...)
	}
	return inline, nil
}

func encodePEM(label string, blocks ...[]byte) string {
	var text []byte
	for _, der := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})...)
	}
	return string(text)
}

func (f file) inlineKerberos(m *ticketMechanism) (*mirrorapi.Kerberos, error) {
	in, err := m.Inline()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	return &mirrorapi.Kerberos{
		Principal: in.Principal, Keytab: in.Keytab, ServiceName: in.ServiceName, Config: mirrorapi.KerberosConfig(in.Config),
	}, nil
}

func (f file) inlineOAuth(m loginModule, login clientauth.OAuth) (*mirrorapi.OAuth, error) {
	p := login.Provider
	if p == nil {
		return &mirrorapi.OAuth{UnsecuredClaims: login.UnsecuredClaims, Extensions: login.Extensions}, nil
	}
	const problem = "the brokers of a mirror cannot read this file; use an https:// endpoint with clientId and clientSecret"
	address := f.get(endpointKey)
	if p.Endpoint.IsFile() {
		return nil, f.errorf(endpointKey, problem)
	}
	for _, key := range []string{assertionFileKey, signingKeyFileKey} {
		if f.get(key) != "" {
			return nil, f.errorf(key, problem)
		}
	}
	o := &mirrorapi.OAuth{
		URL: address, ClientID: p.ClientID, ClientSecret: p.ClientSecret, Scope: p.Scope, Extensions: login.Extensions,
	}
	config, err := f.providerTLS(m, address)
	if err == nil {
		o.TLS, err = f.inlineTLS(m.options, config)
	}
	return o, err
}
