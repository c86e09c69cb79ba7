package tlsconfig

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/tlssettings"
)

const (
	keyStore   = tlssettings.KeyStore
	trustStore = tlssettings.TrustStore
)

// settings is everything in a broker's configuration that concerns the TLS of one listener.
type settings struct {
	listener string
	protocol config.SecurityProtocol
	values   map[string]config.Setting
	// host is what clients are told to connect to. It is empty if each is told the address that it came in on.
	host string
	// interBroker is set if this broker also uses the stores to connect to other brokers.
	interBroker bool
	// inQuorum is set on a node of the built-in quorum, which connects to whichever inter-broker listener another has.
	inQuorum bool
	// console is set for gregor.http.listener and gregor.registry.listener, which advertise no host.
	console bool
}

func keys() []string {
	return []string{
		keyStore + ".type", keyStore + ".location", keyStore + ".password", "ssl.key.password",
		keyStore + ".key", keyStore + ".certificate.chain",
		trustStore + ".type", trustStore + ".location", trustStore + ".password", trustStore + ".certificates",
		tlssettings.DefaultTrustStore + ".location", tlssettings.DefaultTrustStore + ".password",
		revocationLists + ".location", clientAuthKey, rulesKey, allowDNKey, allowSANKey,
		tlssettings.HostCheckKey, "ssl.protocol", tlssettings.ProtocolsKey, tlssettings.SuitesKey,
		"ssl.provider", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm",
	}
}

// allSettings returns the settings of each listener with TLS, including those of the console and the registry.
func allSettings(conf *config.Server) (all []settings) {
	for _, l := range conf.Listeners {
		if conf.Protocol(l.Name).TLS() {
			all = append(all, settingsOf(conf, l))
		}
	}
	for _, h := range []config.HTTP{conf.HTTP, conf.Registry} {
		if !h.TLS {
			continue
		}
		s := settingsOf(conf, h.Listener)
		s.protocol, s.host, s.console = config.ProtocolSSL, "", true
		if s.get(clientAuthKey).Scope < config.ScopeListener { // meant for Kafka clients; users log in with a password
			s.values[clientAuthKey] = config.Setting{Key: clientAuthKey, Value: "none"}
		}
		all = append(all, s)
	}
	return all
}

func settingsOf(conf *config.Server, l config.Listener) settings {
	s := settings{
		listener:    l.Name,
		protocol:    conf.Protocol(l.Name),
		values:      map[string]config.Setting{},
		interBroker: conf.InCluster() && conf.InterBrokerListener == l.Name,
		inQuorum:    conf.InQuorum(),
	}
	for _, key := range keys() {
		s.values[key] = conf.Lookup(l.Name, "", key)
	}
	if i := slices.IndexFunc(conf.Advertised, func(a config.Listener) bool { return a.Name == l.Name }); i >= 0 {
		s.host = conf.Advertised[i].Host
	} else if l.Host != "0.0.0.0" && l.Host != "::" {
		s.host = l.Host
	}
	return s
}

func (s settings) get(key string) config.Setting { return s.values[key] }

func (s settings) keySource() config.Setting { return tlssettings.Lookup(s.get).KeySource() }

// equal ignores where a value was set, which changes with every line that is added to a file.
func (s settings) equal(other settings) bool {
	same := func(a, b config.Setting) bool { return a.Value == b.Value && a.Scope == b.Scope }
	return s.protocol == other.protocol && s.host == other.host && maps.EqualFunc(s.values, other.values, same)
}

// prefixed returns a key with the prefix of this listener.
func (s settings) prefixed(key string) string {
	return "listener.name." + strings.ToLower(s.listener) + "." + key
}

// checkProviders refuses Java code that would replace the rules of TLS, such as a FIPS provider or SPIFFE.
func (s settings) checkProviders() error {
	for _, key := range []string{"ssl.provider", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm"} {
		standard := []string{"", "SUNJSSE", "SUNX509", "NEWSUNX509", "PKIX", "SUNPKIX", "X509", "X.509"}
		if v := s.get(key); !slices.Contains(standard, strings.ToUpper(v.Value)) {
			return v.Errorf("gregor cannot load Java security providers; remove the key, and give the certificates " +
				"as PEM, PKCS12 or JKS files")
		}
	}
	return nil
}
