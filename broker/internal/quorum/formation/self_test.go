package formation

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"gregor/broker/internal/core/network"
)

func TestFindSelf(t *testing.T) {
	isLocal := func(host string) (bool, error) {
		if host == "unknown" {
			return false, errors.New("no such host")
		}
		return strings.HasPrefix(host, "here"), nil
	}
	for _, c := range []struct {
		list, advertised string
		port             int
		want, wantError  string
	}{
		{list: "a:1,here:1,c:1", advertised: "C:1", port: 1, want: "c:1"},
		{list: "a:1,here:1,unknown:1", port: 1, want: "here:1"},
		{list: "a:1,here:1,c:1", advertised: "alias:1", port: 1, want: "here:1"},
		{list: "a:1,here:2,c:1", want: "here:2"},
		{list: "here:1,here:2,here:3", port: 2, want: "here:2"},
		{list: "here:1,here:2,here:3", wantError: "--listen PORT"},
		{list: "here:1,here-too:1,c:1", port: 1, wantError: "list each node once"},
		{list: "a:1,here:1,c:1", port: 2, wantError: "no entry is an address of this machine with port 2"},
		{list: "a:1,b:1,unknown:1", port: 1, wantError: "unknown:1: no such host"},
	} {
		got, err := findSelf(strings.Split(c.list, ","), c.advertised, c.port, isLocal)
		if got != c.want || (err != nil) != (c.wantError != "") || err != nil && !strings.Contains(err.Error(), c.wantError) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestOnlyNamesCanComeToBeThisNode(t *testing.T) {
	elsewhere := func(string) (bool, error) { return false, nil }
	for list, want := range map[string]bool{"a:1,b:1": true, "a:2,b:2": false, "192.0.2.1:1,192.0.2.2:1": false} {
		if _, err := findSelf(strings.Split(list, ","), "", 1, elsewhere); err == nil || errors.Is(err, ErrNoOwnName) != want {
			t.Errorf("%s: got %v", list, err)
		}
	}
}

func TestFindSelfKnowsTheAddressesOfThisMachine(t *testing.T) {
	// Only the text of these addresses is used. 192.0.2.0/24 is reserved for documentation.
	got, err := FindSelf(t.Context(), network.System{}, []string{"127.0.0.2:9092", "192.0.2.201:9092", "192.0.2.202:9092"}, "", 9092)
	if got != "127.0.0.2:9092" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOwnAddressIsFoundWithoutNetlink(t *testing.T) {
	forbidden := func() ([]net.Addr, error) { return nil, syscall.EAFNOSUPPORT }
	for ip, want := range map[string]bool{"127.0.0.1": true, "::ffff:127.0.0.1": true, "192.0.2.201": false} {
		if got, err := hasAddress([]netip.Addr{netip.MustParseAddr(ip)}, forbidden); got != want || err != nil {
			t.Errorf("%s: got %v, %v", ip, got, err)
		}
	}
}
