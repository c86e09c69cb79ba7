package voters

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// minVoters is the size of the smallest cluster with the built-in quorum.
const minVoters = 3

// Set is controller.quorum.voters, as one of the voters sees it.
type Set struct {
	Self        int32
	Controllers map[int32]string // HOST:PORT by node id
	Listen      string           // the address of this node's controller listener
}

// Parse reports false unless the node is a broker and one of at least three voters. It also does so if the controller
// listener has TLS or SASL, since the quorum would not get that protection.
func Parse(settings map[string]string) (Set, bool) {
	items := func(key string) []string {
		return strings.Fields(strings.ReplaceAll(strings.ToLower(settings[key]), ",", " "))
	}
	roles, names := items("process.roles"), items("controller.listener.names")
	ids := append(items("node.id"), items("broker.id")...)
	if !slices.Contains(roles, "broker") || !slices.Contains(roles, "controller") || len(names) == 0 || len(ids) == 0 {
		return Set{}, false
	}
	for _, pair := range append(items("listener.security.protocol.map"), "ssl", "sasl_ssl", "sasl_plaintext") {
		if name, protocol, _ := strings.Cut(pair, ":"); slices.Contains(names, name) && protocol != "plaintext" {
			return Set{}, false
		}
	}
	s := Set{Controllers: map[int32]string{}}
	for _, voter := range items("controller.quorum.voters") {
		text, address, _ := strings.Cut(voter, "@")
		id, errID := strconv.ParseUint(text, 10, 31)
		_, port, errAddress := net.SplitHostPort(address)
		if errID != nil || errAddress != nil || s.Controllers[int32(id)] != "" {
			return Set{}, false
		}
		s.Controllers[int32(id)] = address
		if text == ids[0] {
			s.Self, s.Listen = int32(id), ":"+port
		}
	}
	if s.Listen == "" || len(s.Controllers) < minVoters {
		return Set{}, false
	}
	for _, listener := range items("listeners") {
		if address, ok := strings.CutPrefix(listener, names[0]+"://"); ok {
			s.Listen = address
		}
	}
	return s, true
}

// Listed is like Parse, but also reports false unless gregor.cluster is the list of the voters.
func Listed(settings map[string]string) (Set, bool) {
	s, ok := Parse(settings)
	return s, ok && settings["gregor.cluster"] == s.List()
}

// IDs returns the node ids in order.
func (s Set) IDs() []int32 { return slices.Sorted(maps.Keys(s.Controllers)) }

// List returns the controllers' addresses as a value of gregor.cluster.
func (s Set) List() string { return strings.Join(slices.Sorted(maps.Values(s.Controllers)), ",") }
