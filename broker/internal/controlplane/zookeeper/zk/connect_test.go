package zk

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/network"
)

// The behavior of a fake server depends on its address. They sort in this order.
const (
	deadAddress     = "192.0.2.1" // drops packets
	silentAddress   = "192.0.2.2" // accepts connections and never responds
	startingAddress = "192.0.2.3" // is silent on the first connection
	slowAddress     = "192.0.2.4" // responds after three seconds
	goodAddress     = "192.0.2.5"
)

const grantedTimeout = time.Minute

// grantSession plays a ZooKeeper whose minSessionTimeout is grantedTimeout, until the client closes the connection.
func grantSession(c net.Conn, delay time.Duration) {
	response := make([]byte, 24) // with an empty password
	binary.BigEndian.PutUint32(response, uint32(len(response)-4))
	binary.BigEndian.PutUint32(response[8:], uint32(grantedTimeout.Milliseconds()))
	binary.BigEndian.PutUint64(response[12:], 1)
	respond := time.AfterFunc(delay, func() {
		for i := range response { // TCP may split it anywhere
			_, _ = c.Write(response[i : i+1])
		}
	})
	defer respond.Stop()
	_, _ = io.Copy(io.Discard, c)
}

type fakeNetwork struct {
	network.Network
	lookup  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, address string) (net.Conn, error)
}

func (f fakeNetwork) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return f.connect(ctx, address)
}

func (f fakeNetwork) LookupNetIP(ctx context.Context, _, host string) (ips []netip.Addr, err error) {
	addresses, err := f.lookup(ctx, host)
	for _, address := range addresses {
		ips = append(ips, netip.MustParseAddr(address))
	}
	return ips, err
}

// openFake opens a tree with the default timeouts on fake servers. It needs a synctest bubble.
func openFake(t *testing.T, lookup func(context.Context, string) ([]string, error), servers ...string) (*Tree, error) {
	o := Options{SessionTimeout: 18 * time.Second, ConnectTimeout: 18 * time.Second, NoChroot: true}
	fake := fakeNetwork{lookup: lookup}
	delays := map[string]time.Duration{silentAddress: time.Hour, startingAddress: time.Hour, slowAddress: 3 * time.Second}
	fake.connect = func(ctx context.Context, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if host == deadAddress {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		client, server := net.Pipe()
		go grantSession(server, delays[host])
		delete(delays, startingAddress)
		return client, nil
	}
	o.Network = fake
	tree, err := openAt(t.Context(), o, target{servers: servers})
	if err == nil {
		t.Cleanup(func() { _ = tree.Close() })
	}
	return tree, err
}

// lookupAfter resolves every name but "unanswered" after a delay.
func lookupAfter(delay time.Duration, addresses ...string) func(context.Context, string) ([]string, error) {
	return func(ctx context.Context, host string) ([]string, error) {
		response := time.After(delay)
		if host == "unanswered" {
			response = nil
		}
		select {
		case <-response:
			return addresses, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func TestOpenGetsPastFaults(t *testing.T) {
	for name, tc := range map[string]struct {
		dns, within       time.Duration
		addresses, others []string
	}{
		"dead first name server": {dns: 5 * time.Second, within: 7 * time.Second, addresses: []string{goodAddress}},
		"two dead name servers":  {dns: 10 * time.Second, within: 12 * time.Second, addresses: []string{goodAddress}},
		"no DNS for one server":  {within: time.Second, addresses: []string{goodAddress}, others: []string{"unanswered"}},
		"dead first address":     {within: time.Second, addresses: []string{deadAddress, goodAddress}},
		"silent first address":   {within: 2 * time.Second, addresses: []string{silentAddress, goodAddress}},
		"starting server":        {within: 2 * time.Second, addresses: []string{startingAddress}},
		"slow server":            {within: 8 * time.Second, addresses: []string{slowAddress}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				tree, err := openFake(t, lookupAfter(tc.dns, tc.addresses...), append(tc.others, "zk")...)
				if took := time.Since(began); err != nil || took > tc.within {
					t.Fatalf("Open took %v, want at most %v; error %v", took, tc.within, err)
				}
				if got := tree.SessionTimeout(); got != grantedTimeout {
					t.Errorf("session timeout is %v, want %v", got, grantedTimeout)
				}
			})
		})
	}
}

func TestOpenNamesUnansweredLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := openFake(t, lookupAfter(0), "unanswered")
		if err == nil || !strings.Contains(err.Error(), "lookup unanswered: no response from DNS") {
			t.Errorf("error is %v", err)
		}
	})
}

func TestReconnectDoesNotDependOnDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int32
		tree, err := openFake(t, func(ctx context.Context, host string) ([]string, error) {
			switch lookups.Add(1) {
			case 2:
				return nil, &net.DNSError{IsTemporary: true}
			case 3:
				host = "unanswered"
			}
			return lookupAfter(0, goodAddress)(ctx, host)
		}, "zk")
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range []string{"fails", "does not respond"} {
			back := tree.Reconnected()
			tree.dialer.mu.Lock()
			_ = tree.dialer.now.Close()
			tree.dialer.mu.Unlock()
			select {
			case <-back:
			case <-time.After(3 * time.Second):
				t.Fatalf("no connection while DNS %s", fault)
			}
		}
	})
}
