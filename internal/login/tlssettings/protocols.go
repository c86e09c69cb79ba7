package tlssettings

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"gregor/internal/config"
)

// The keys that limit the TLS versions and the cipher suites.
const (
	ProtocolsKey = "ssl.enabled.protocols"
	SuitesKey    = "ssl.cipher.suites"
)

// Protocols are the TLS versions and cipher suites that one side of a connection allows.
type Protocols struct {
	Versions []uint16
	suites   []uint16 // nil for the defaults of crypto/tls
	Unknown  []string // versions and suites that were named but do not exist here
}

// clientProtocols returns what a client offers. It never goes below TLS 1.2, and as in Java, ssl.protocol limits it.
func (get Lookup) clientProtocols() (Protocols, error) {
	highest := uint16(tls.VersionTLS13)
	switch s := get("ssl.protocol"); strings.ToUpper(s.Value) {
	case "", "SSL", "TLS", "TLSV1.3":
	case "TLSV1.2":
		highest = tls.VersionTLS12
	default:
		return Protocols{}, s.Errorf("must be TLSv1.2 or TLSv1.3")
	}
	return get.protocols(tls.VersionTLS12, highest, tls.CipherSuites())
}

// ServerProtocols returns what a listener accepts. Old versions and weak suites are there for those who name them.
func (get Lookup) ServerProtocols() (Protocols, error) {
	p, err := get.protocols(tls.VersionTLS10, tls.VersionTLS13, append(tls.CipherSuites(), tls.InsecureCipherSuites()...))
	// Under TLS 1.3, crypto/tls chooses the suite itself, and this one for nearly every client.
	if slices.Contains(p.Versions, tls.VersionTLS13) && !p.allowsSuite(tls.TLS_AES_128_GCM_SHA256) {
		return p, get(SuitesKey).Errorf("gregor cannot turn off TLS_AES_128_GCM_SHA256 under TLS 1.3; add it, or set "+
			"%s=TLSv1.2 and name suites of TLS 1.2", ProtocolsKey)
	}
	return p, err
}

// protocols returns the versions from lowest to highest that are enabled and have a cipher suite.
func (get Lookup) protocols(lowest, highest uint16, available []*tls.CipherSuite) (p Protocols, err error) {
	names := items(get(ProtocolsKey))
	if len(names) == 0 {
		names = []string{"TLSv1.2", "TLSv1.3"}
	}
	for _, name := range names {
		switch v := versionOf(name); {
		case v == 0:
			p.Unknown = append(p.Unknown, name)
		case lowest <= v && v <= highest:
			p.Versions = append(p.Versions, v)
		}
	}
	if len(p.Versions) == 0 {
		return p, get(ProtocolsKey).Errorf("must include TLSv1.2 or TLSv1.3, up to the version of ssl.protocol")
	}
	if names = items(get(SuitesKey)); len(names) == 0 {
		return p, nil
	}
	var usable []uint16
	for _, name := range names {
		i := slices.IndexFunc(available, func(s *tls.CipherSuite) bool { return s.Name == ianaName(name) })
		if i < 0 {
			p.Unknown = append(p.Unknown, name)
			continue
		}
		p.suites = append(p.suites, available[i].ID)
		usable = append(usable, available[i].SupportedVersions...)
	}
	p.Versions = slices.DeleteFunc(p.Versions, func(v uint16) bool { return !slices.Contains(usable, v) })
	if len(p.Versions) == 0 {
		return p, get(SuitesKey).Errorf("none is supported with the enabled TLS versions; add an AES-GCM suite of " +
			"TLS 1.3 or with ECDHE")
	}
	return p, nil
}

func items(s config.Setting) []string {
	return strings.FieldsFunc(s.Value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// versionOf returns the TLS version that Java knows by this name, or 0.
func versionOf(name string) uint16 {
	switch strings.ToUpper(name) {
	case "TLSV1":
		return tls.VersionTLS10
	case "TLSV1.1":
		return tls.VersionTLS11
	case "TLSV1.2":
		return tls.VersionTLS12
	case "TLSV1.3":
		return tls.VersionTLS13
	}
	return 0
}

// ianaName translates the names that Java has for suites from the time of SSL.
func ianaName(name string) string {
	if rest, ok := strings.CutPrefix(name, "SSL_"); ok {
		return "TLS_" + rest
	}
	return name
}

func (p Protocols) allowsSuite(id uint16) bool {
	return p.suites == nil || slices.Contains(p.suites, id)
}

// Config returns a configuration that is limited to p. The peer is named in errors.
func (p Protocols) Config(peer string) *tls.Config {
	const notAllowed = "tls: the %s chose %s; add it to %s"
	return &tls.Config{
		MinVersion:   slices.Min(p.Versions),
		MaxVersion:   slices.Max(p.Versions),
		CipherSuites: p.suites,
		// crypto/tls takes only a range of versions, and always enables every suite of TLS 1.3.
		VerifyConnection: func(state tls.ConnectionState) error {
			if !slices.Contains(p.Versions, state.Version) {
				return fmt.Errorf(notAllowed, peer, tls.VersionName(state.Version), ProtocolsKey)
			}
			if !p.allowsSuite(state.CipherSuite) {
				return fmt.Errorf(notAllowed, peer, tls.CipherSuiteName(state.CipherSuite), SuitesKey)
			}
			return nil
		},
	}
}
