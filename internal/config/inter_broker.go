package config

import (
	"fmt"
	"strings"
)

// interBrokerSecurity refuses a cluster whose brokers would talk with less protection than the settings ask for.
func (b *builder) interBrokerSecurity() {
	const protocolKey, controlPlaneKey = "security.inter.broker.protocol", "control.plane.listener.name"
	s, report := b.server, b.fail
	clustered := s.InCluster()
	if !clustered || s.boolean(allowUnsupported) {
		report = b.warn
	}
	name, used := s.InterBrokerListener, s.Protocol(s.InterBrokerListener)
	switch wanted, known := ParseSecurityProtocol(s.text(protocolKey)); {
	case !known:
		report(protocolKey, "is not a security protocol; allowed: "+strings.Join(protocolNames(), ", "))
	case wanted != ProtocolPlaintext && wanted != used:
		report(protocolKey, fmt.Sprintf("is not what brokers would use, since their listener %s is %s; add a listener "+
			"%s://HOST:PORT, or name one with that protocol in inter.broker.listener.name", name, used, wanted))
	}
	control := s.Protocol(strings.ToUpper(s.text(controlPlaneKey)))
	if clustered && (control.TLS() && !used.TLS() || control.SASL() && !used.SASL()) {
		report(controlPlaneKey, fmt.Sprintf("is %s, but as the controller, gregor uses the inter-broker listener %s, "+
			"which is %s; protect that one as well, or remove the key", control, name, used))
	}
}
