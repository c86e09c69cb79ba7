package listeners

import (
	"net/netip"
	"testing"
)

func TestViaPublishedPort(t *testing.T) {
	gateways := parseGateways("Iface\tDestination\tGateway\neth0\t00000000\t010011AC\neth0\t000011AC\t00000000\n")
	for _, c := range []struct {
		client, local, remote string
		want                  bool
	}{
		{"the host of Docker", "172.17.0.2", "172.17.0.1", true},
		{"the host of Docker Desktop", "172.17.0.2", "192.168.65.1", true},
		{"the host of rootless Podman", "10.0.2.100", "10.0.2.100", true},
		{"a public address", "172.17.0.2", "203.0.113.7", true},
		{"another container", "172.17.0.2", "172.17.0.3", false},
		{"a container in a network like Docker Desktop's", "192.168.65.2", "192.168.65.3", false},
		{"a routed network", "10.1.0.2", "10.2.0.2", false},
		{"a client of a public host", "198.51.100.2", "203.0.113.7", false},
		{"loopback", "127.0.0.1", "127.0.0.1", false},
	} {
		if got := viaPublishedPort(netip.MustParseAddr(c.local), netip.MustParseAddr(c.remote), gateways); got != c.want {
			t.Errorf("%s: got %v, want %v", c.client, got, c.want)
		}
	}
}
