package config

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

func (b *builder) listeners() {
	s := b.server
	protocols, err := protocolMap(s.text("listener.security.protocol.map"))
	if err != nil {
		b.fail("listener.security.protocol.map", err.Error())
		return
	}
	s.protocols = protocols
	controllers := b.controllers
	s.Listeners, err = listenerSet(s.list("listeners"), protocols, controllers)
	switch {
	case err != nil:
		b.fail("listeners", err.Error())
		return
	case len(s.Listeners) == 0:
		b.fail("listeners", "no address to listen on; allowed: for example "+defaultAddr)
		return
	}
	b.legacyListener()
	b.distinctAddresses()
	s.Advertised, err = listenerSet(s.list("advertised.listeners"), protocols, controllers)
	if err != nil {
		b.fail("advertised.listeners", err.Error())
		return
	}
	b.advertised(b.legacyAdvertised())
	b.interBrokerListener()
	b.interBrokerSecurity()
	b.clusterAddress()
}

func (b *builder) distinctAddresses() {
	seen := map[Listener]Listener{}
	for _, l := range b.server.Listeners {
		address := Listener{Host: l.Host, Port: l.Port}
		if other, ok := seen[address]; ok && l.Port != 0 {
			b.fail("listeners", fmt.Sprintf("listeners %s and %s have the same address", other, l))
		}
		seen[address] = l
	}
}

// legacyAddressKeys are the keys that Kafka had before listeners, and read until 2.8.
func legacyAddressKeys() []key {
	return []key{
		{name: "host.name", typ: String, hidden: true,
			access: By(Contributes),
			doc:    "Host to listen on when listeners is not set. Empty is this machine only."},
		{name: "port", typ: Int, def: "9092", rule: between{0, 65535}, hidden: true,
			access: By(Contributes),
			doc:    "Port to listen on when listeners is not set."},
		{name: "advertised.host.name", typ: String, null: true, hidden: true, access: Unrelated(),
			doc: "Host that is advertised for the PLAINTEXT listener when advertised.listeners is not set."},
		{name: "advertised.port", typ: Int, null: true, rule: between{0, 65535}, hidden: true, access: Unrelated(),
			doc: "Port that is advertised for the PLAINTEXT listener when advertised.listeners is not set."},
	}
}

func (b *builder) legacyListener() {
	s := b.server
	if s.given("listeners") {
		b.overridden("listeners", "host.name", "port")
		return
	}
	l := &s.Listeners[0]
	l.Host = cmp.Or(s.text("host.name"), l.Host)
	if s.given("port") {
		l.Port = int32(s.integer("port"))
	}
}

// legacyAdvertised applies advertised.host.name and advertised.port. It returns the key that errors should name.
func (b *builder) legacyAdvertised() string {
	s := b.server
	host, port := s.text("advertised.host.name"), int32(s.integer("advertised.port"))
	l := s.Listeners[0]
	switch {
	case host == "" && port == 0:
	case len(s.Advertised) > 0:
		b.overridden("advertised.listeners", "advertised.host.name", "advertised.port")
	case len(s.Listeners) > 1 || l.Name != "PLAINTEXT" || cmp.Or(port, l.Port) == 0:
		b.overridden("listeners", "advertised.host.name", "advertised.port")
	default:
		if host == "" && !isWildcard(l.Host) {
			host = l.Host
		}
		s.Advertised = []Listener{{Name: l.Name, Host: host, Port: cmp.Or(port, l.Port)}}
		return "advertised.host.name"
	}
	return "advertised.listeners"
}

func (b *builder) overridden(by string, names ...string) {
	for _, name := range names {
		if b.server.given(name) {
			b.note(name, "has no effect: "+by+" overrides it", false)
		}
	}
}

func isWildcard(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }

// advertised checks the addresses that the named key gave. As in Kafka, an empty host is the name of this machine.
func (b *builder) advertised(name string) {
	for i := range b.server.Advertised {
		a := &b.server.Advertised[i]
		if a.Host == "" {
			a.Host, _ = os.Hostname() // on failure it stays empty, which is reported below
		}
		switch {
		case !hasListener(b.server.Listeners, a.Name):
			b.fail(name, a.Name+" is not among listeners")
		case isWildcard(a.Host):
			b.fail(name, "clients cannot connect to "+a.String()+"; allowed: a host name or address that they can reach")
		case a.Port == 0:
			b.fail(name, "clients cannot connect to port 0 of "+a.String())
		}
	}
}

func hasListener(listeners []Listener, name string) bool {
	return slices.ContainsFunc(listeners, func(l Listener) bool { return l.Name == name })
}

// interBrokerListener chooses among the listeners that the broker registers. Only a broker in a cluster has to have
// the one that its settings name.
func (b *builder) interBrokerListener() {
	s := b.server
	registered, from := s.Advertised, "advertised.listeners"
	if len(registered) == 0 {
		registered, from = s.Listeners, "listeners"
	}
	named := s.text("inter.broker.listener.name")
	s.InterBrokerListener = strings.ToUpper(cmp.Or(named, s.text("security.inter.broker.protocol")))
	if hasListener(registered, s.InterBrokerListener) {
		return
	}
	problem := fmt.Sprintf("is not in %s, so other brokers could not reach this one; add %s://HOST:PORT there", from, s.InterBrokerListener)
	switch {
	case named == "":
	case !s.InCluster():
		b.warn("inter.broker.listener.name", problem)
	default:
		b.fail("inter.broker.listener.name", problem)
	}
	s.InterBrokerListener = registered[0].Name
}
