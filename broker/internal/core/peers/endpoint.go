package peers

import (
	"fmt"

	"gregor/internal/meta"
)

// Endpoint is Dialer.Endpoint for a PLAINTEXT listener.
func Endpoint(listener string, of []meta.Endpoint) (meta.Endpoint, error) {
	return (&Dialer{Listener: listener}).Endpoint(of)
}

// Endpoint chooses where to reach a broker among its endpoints. It never chooses one with another security protocol.
func (d *Dialer) Endpoint(of []meta.Endpoint) (meta.Endpoint, error) {
	protocol := d.Security.Protocol()
	switch e, found := findEndpoint(d.Listener, protocol, of); {
	case found && e.Protocol == protocol:
		return e, nil
	case found:
		return e, fmt.Errorf("%w: listener %s of the broker has protocol %s, and here %s; give it the same in "+
			"listener.security.protocol.map on every broker", ErrNoListener, d.Listener, e.Protocol, protocol)
	case d.Listener != "":
		return e, fmt.Errorf("%w: the broker has no listener %s (inter.broker.listener.name), it has %v",
			ErrNoListener, d.Listener, of)
	}
	return meta.Endpoint{}, fmt.Errorf("%w: the broker has %v; add a %s listener to it", ErrNoListener, of, protocol)
}

// findEndpoint returns the endpoint of a listener. Without a listener, it returns one with the protocol: the one that
// is named after it, or else the first.
func findEndpoint(listener, protocol string, of []meta.Endpoint) (e meta.Endpoint, found bool) {
	for _, candidate := range of {
		switch {
		case listener != "" && candidate.Listener == listener:
			return candidate, true
		case listener == "" && candidate.Protocol == protocol && (!found || candidate.Listener == protocol):
			e, found = candidate, true
		}
	}
	return e, found
}

// protocolID is the number of a security protocol in UpdateMetadata (Kafka's SecurityProtocol).
func protocolID(name string) int16 {
	switch name {
	case "SSL":
		return 1
	case "SASL_PLAINTEXT":
		return 2
	case "SASL_SSL":
		return 3
	}
	return 0
}
