package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/voters"
)

// clusterAdvice says which gregor.cluster takes the place of a KRaft quorum. The settings of one node do not show the
// ports of the others, so those are left for the user to fill in.
func (s *Server) clusterAdvice() string {
	port := defaultPort
	for _, l := range slices.Concat(s.Listeners, s.Advertised) {
		if l.Name == s.InterBrokerListener && l.Port != 0 {
			port = strconv.Itoa(int(l.Port))
		}
	}
	var advice string
	hosts := s.kraftBrokerHosts()
	distinct := len(slices.Compact(slices.Sorted(slices.Values(hosts)))) == len(hosts)
	switch roles := listItems(s.static.Values["process.roles"]); {
	case len(roles) == 1:
		advice = " (list the brokers, and run no separate controllers)"
	case len(hosts) >= 3 && distinct:
		same := make([]string, len(hosts))
		for i, host := range hosts {
			same[i] = net.JoinHostPort(host, port)
		}
		advice = fmt.Sprintf(" (if all use port %s like this one, that is %s)", port, strings.Join(same, ","))
	}
	nodes := make([]string, max(len(hosts), 3))
	for i := range nodes {
		host := fmt.Sprint("HOST", i+1)
		if i < len(hosts) {
			host = hosts[i]
		}
		nodes[i] = net.JoinHostPort(host, fmt.Sprint("PORT", i+1))
	}
	return fmt.Sprintf("start each with --cluster %s and fill in the addresses that the nodes advertise for the "+
		"listener %s%s", strings.Join(nodes, ","), s.InterBrokerListener, advice)
}

// kraftBrokerHosts returns the hosts of the KRaft controllers, unless this node shows that brokers run elsewhere.
func (s *Server) kraftBrokerHosts() (hosts []string) {
	values := s.static.Values
	if len(listItems(values["process.roles"])) == 1 {
		return nil
	}
	controllers := cmp.Or(values["controller.quorum.voters"], values["controller.quorum.bootstrap.servers"])
	for _, controller := range listItems(controllers) {
		node, _ := parseNode(controller[strings.IndexByte(controller, '@')+1:])
		if host, _, err := net.SplitHostPort(node); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// formsCluster reports whether a KRaft key is one of those by which combined nodes find each other.
func (b *builder) formsCluster(name string) bool {
	if !slices.Contains([]string{"process.roles", "controller.listener.names", "controller.quorum.voters"}, name) {
		return false
	}
	_, ok := voters.Listed(b.static.Values)
	return ok
}
