package config

import (
	"cmp"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	httpListener  = "gregor.http.listener"
	httpHosts     = "gregor.http.allowed.hosts"
	httpAnonymous = "gregor.http.allow.anonymous"
	httpProxy     = "gregor.http.behind.tls.proxy"
	// hideMetricNames is for a platform whose probes need the metrics listener, which has no login.
	hideMetricNames = "gregor.metrics.hide.names"
	// httpName is the NAME in listener.name.NAME.ssl.* for gregor.http.listener.
	httpName = "HTTP"
)

func httpKeys() []key {
	return []key{
		{name: httpListener, typ: String, null: true, rule: httpAddress{},
			access: By(Address),
			doc: "Address of the web console and the HTTP API. Off unless set. A bare port is on 127.0.0.1. " +
				"With https:// it uses the ssl.* keys, which the prefix listener.name.http. overrides."},
		{name: "gregor.http.read.only", typ: Boolean, def: "false",
			access: TrueProtects().On(WithConsole),
			doc:    "Refuse every change through the web console and the HTTP API, including produced records."},
		{name: httpHosts, typ: List,
			access: By(MoreItems).On(WithConsole),
			doc: "Further host names under which the web console is reached, such as that of a proxy. IP addresses, " +
				"localhost, the advertised names and those in its certificate are always allowed."},
		{name: httpAnonymous, typ: Boolean, def: "false",
			access: TrueOpens().On(WithConsole),
			doc: "Let everyone who can reach the web console use it without a login, as User:ANONYMOUS. Has an effect " +
				"only while no listener authenticates, and a Kafka listener is open to the same machines."},
		{name: httpProxy, typ: Boolean, def: "false",
			access: TrueProtects().On(WithConsole),
			doc: "Browsers reach the web console through a proxy that ends TLS. Users must log in, and the console " +
				"takes their passwords from the proxy without TLS."},
	}
}

// HTTP is the listener of the web console and the HTTP API, or that of the schema registry.
type HTTP struct {
	// Address is the host:port to listen on. It is empty if the listener is off.
	Address string
	// Listener is the same address, with the name that prefixes its ssl.* keys.
	Listener Listener
	TLS      bool
	ReadOnly bool
	// AllowedHosts are host names in lower case.
	AllowedHosts []string
	// LoginReason says why users must log in. It is empty if they need not.
	LoginReason string
}

// parseHTTP reads [http://|https://]HOST:PORT or PORT.
func parseHTTP(text string) (h HTTP, ok bool) {
	if scheme, rest, found := strings.Cut(text, "://"); found {
		if h.TLS = strings.EqualFold(scheme, "https"); !h.TLS && !strings.EqualFold(scheme, "http") {
			return HTTP{}, false
		}
		text = strings.TrimSuffix(rest, "/")
	}
	if _, err := strconv.Atoi(text); err == nil {
		text = "127.0.0.1:" + text
	}
	l, err := parseListener(httpName + "://" + text)
	if err != nil {
		return HTTP{}, false
	}
	h.Listener, h.Address = l, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
	return h, true
}

// httpAddress is the rule for gregor.http.listener.
type httpAddress struct{}

func (httpAddress) problem(v any) (string, string) {
	if _, ok := parseHTTP(format(v)); !ok && format(v) != "" {
		return "", "Value is not an address with a port from 0 to 65535, such as 127.0.0.1:9308"
	}
	return "", ""
}

func (httpAddress) allowed() string { return "PORT, HOST:PORT, https://HOST:PORT, or nothing" }

// metricNames needs the listeners and the authorizer. Every series with a name counts against the limit.
func (b *builder) metricNames() {
	s := b.server
	protected := func(l Listener) bool { return !s.isPlaintext(l.Name) }
	if s.boolean(hideMetricNames) && (s.Authorization.Enabled || slices.ContainsFunc(s.Listeners, protected)) {
		s.MetricsMaxSeries = 0
	}
}

// http needs the listeners and the authorizer.
func (b *builder) http() {
	s := b.server
	if s.text(httpListener) == "" && s.text(registryListener) == "" {
		return
	}
	var hosts []string
	for _, host := range s.list(httpHosts) {
		if _, err := netip.ParseAddr(host); err != nil && strings.ContainsAny(host, ":/* ") {
			b.fail(httpHosts,
				strconv.Quote(host)+" is not a host name; write it without a scheme, a port or a wildcard")
		}
		hosts = append(hosts, strings.ToLower(strings.TrimSuffix(host, ".")))
	}
	s.HTTP = b.httpListener(httpListener, httpName, hosts)
	s.HTTP.ReadOnly = s.HTTP.Address != "" && s.boolean("gregor.http.read.only")
	s.Registry = b.httpListener(registryListener, registryName, hosts)
	if reason := cmp.Or(s.HTTP.LoginReason, s.Registry.LoginReason); reason != "" && s.boolean(httpAnonymous) {
		b.note(httpAnonymous, "has no effect: users must log in because "+reason, false)
	}
}

// consoleBasePath allows only what needs no escaping in a URL, in HTML and in the name of a cookie.
func (b *builder) consoleBasePath() {
	name := ConsoleBasePath.Name()
	if path := b.server.text(name); path != "" && !regexp.MustCompile(`^(/[\w-][\w.-]*)*/?$`).MatchString(path) {
		b.fail(name, "is not a path such as /kafka; begin with a slash, and use only letters, digits, '.', '-' and '_'")
	}
}

// httpListener reads the listener whose address is in key, and whose TLS settings go by name.
func (b *builder) httpListener(key, name string, hosts []string) HTTP {
	s := b.server
	h, ok := parseHTTP(s.text(key))
	if !ok {
		return HTTP{}
	}
	h.Listener.Name, h.AllowedHosts = name, hosts
	if h.TLS && hasListener(s.Listeners, name) {
		b.fail(key, "takes its TLS settings from listener.name."+strings.ToLower(name)+".*, so no Kafka listener "+
			"can be named "+name+"; rename that one")
	}
	h.LoginReason = s.loginReason(h.Listener)
	return h
}

// loginReason says why the users of a console at this address must log in, or is empty.
func (s *Server) loginReason(console Listener) string {
	anonymous, proxied := s.boolean(httpAnonymous), s.boolean(httpProxy)
	// ACLs apply to User:ANONYMOUS as on a Kafka listener, unless a proxy hides the host that they compare.
	if s.Authorization.Enabled && (!anonymous || proxied) {
		return "the broker has an authorizer"
	}
	// One such listener is enough: the others may be open only because a firewall hides them.
	for _, l := range s.Listeners {
		protocol, certificates := s.Protocol(l.Name), s.Lookup(l.Name, "", "ssl.client.auth").Value
		if protocol.SASL() || protocol.TLS() && !strings.EqualFold(certificates, "none") {
			return "listener " + l.Name + " authenticates its clients"
		}
	}
	switch {
	case console.IsLoopback() && !proxied:
		return ""
	case !anonymous:
		return "other machines can reach this address"
	}
	return s.whyMoreOpenThanKafka(console)
}

// whyMoreOpenThanKafka is empty if whoever reaches a console from another machine could use a Kafka listener instead.
func (s *Server) whyMoreOpenThanKafka(console Listener) string {
	asOpen := func(l Listener) bool {
		return !l.IsLoopback() && (isWildcard(l.Host) || console.IsLoopback() || strings.EqualFold(l.Host, console.Host))
	}
	if !slices.ContainsFunc(s.Listeners, asOpen) {
		what := "console"
		if console.Name == registryName {
			what = "schema registry"
		}
		return "other machines can reach the " + what + " at an address where no Kafka listener is"
	}
	barred := func(o ConnectionOverride) bool { return o.Limit == 0 }
	if s.MaxConnectionsPerIP < 0 || slices.ContainsFunc(s.ConnectionOverrides, barred) {
		return "max.connections.per.ip or its overrides keep some hosts away from the Kafka listeners"
	}
	return ""
}

// CheckHTTP returns a *ValueError if users would have to log in to the console without TLS, its own or a proxy's.
// NewServer leaves this to the caller, so that the console never keeps a running broker from getting a listener with
// authentication. The schema registry is checked in the same way.
func (s *Server) CheckHTTP() error {
	return cmp.Or(s.checkHTTP(httpListener, s.HTTP), s.checkHTTP(registryListener, s.Registry))
}

func (s *Server) checkHTTP(key string, h HTTP) error {
	if h.LoginReason == "" || h.TLS || s.boolean(httpProxy) {
		return nil
	}
	alternative := ", or " + httpProxy + "=true if a proxy ends TLS"
	if s.loginReason(Listener{Host: "localhost"}) == "" {
		alternative += "; or, for this machine only and without a login, 127.0.0.1:" + strconv.Itoa(int(h.Listener.Port))
		if s.whyMoreOpenThanKafka(h.Listener) == "" {
			alternative += "; or, to make it as open as the Kafka listener, " + httpAnonymous + "=true"
		}
	}
	return s.Lookup("", "", key).Errorf("users must log in because %s, and passwords need TLS; "+
		"set %s=https://%s with a key store in ssl.keystore.location (gregor security init makes one)%s",
		h.LoginReason, key, h.Address, alternative)
}

// ConsoleBasePath is a setting and not X-Forwarded-Prefix, so that no request can choose where a page's links lead.
var ConsoleBasePath = BrokerKey[string]{
	name: "gregor.http.base.path", null: true,
	access: Unrelated(),
	doc:    "Path under which a proxy serves the web console and the HTTP API, such as /kafka."}
