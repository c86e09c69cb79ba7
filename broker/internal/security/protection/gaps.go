package protection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/core/setting"
)

const (
	authorizerKey = "authorizer.class.name"
	allowKey      = "allow.everyone.if.no.acl.found"
	clientAuthKey = "ssl.client.auth"
	listenersKey  = "listeners"
	protocolsKey  = "listener.security.protocol.map"

	defaultListener = "PLAINTEXT://127.0.0.1:9092"
	// chartFile has the settings that the Helm chart generates. The chart of release 0.6 has them in oldChartDir.
	chartFile   = "/dev/shm/server.properties"
	oldChartDir = "/etc/gregor/config/"
)

// Gap is a remembered protection that settings do not give.
type Gap struct {
	// What names the protection, such as "logins on SSL://:9093".
	What string
	// Setting is the one that leaves it out, and Line is how to say so.
	Setting config.Setting
	Line    string
	// Meant reports whether somebody has given the protection up.
	Meant bool
}

// written reports whether somebody wrote a setting, as opposed to a default, an empty variable, --listen or a package.
func written(s config.Setting) bool {
	switch s.Origin {
	case "flags", "--kafka-env", "Config.Listener":
		return false
	case "environment", "KAFKA_ variables":
		return s.Value != ""
	}
	// The file of the packages has this line, and an upgrade keeps one that was edited elsewhere.
	packaged := s.Value == defaultListener && strings.HasSuffix(s.Origin, " line 9")
	return s.Given() && !packaged && !fromChart(s) && !strings.HasSuffix(s.Origin, setting.EmptyReference)
}

// fromChart reports whether s has the protocols that the chart derives from its values.
func fromChart(s config.Setting) bool {
	generated := strings.HasPrefix(s.Origin, chartFile) || strings.HasPrefix(s.Origin, oldChartDir)
	return s.Key == protocolsKey && generated && strings.HasPrefix(s.Value, "CLIENT:")
}

// hasOwnSettings is false after a forgotten --config, an empty file or a missing mount, and for the package's file.
func hasOwnSettings(conf *config.Server) bool {
	for key := range conf.Static().Values {
		s := conf.Lookup("", "", key)
		inFile := strings.Contains(s.Origin, " line ") && key != "log.dirs"
		if written(s) && (inFile || key == listenersKey) {
			return true
		}
	}
	return false
}

// Gaps returns what the settings lack of s.
func (s State) Gaps(conf *config.Server) (gaps []Gap) {
	now := Of(conf)
	switch {
	case s.Authorizer && !now.Authorizer:
		class := conf.Lookup("", "", authorizerKey)
		// Without denial by default, the operator is undoing the rounds of securing, and the next one drops the line.
		undone := !s.Deny && !class.Given() && hasOwnSettings(conf)
		gaps = append(gaps, Gap{
			What: "an authorizer", Setting: class, Line: authorizerKey + "=",
			Meant: undone || (written(class) && class.Value == ""),
		})
	case s.Deny && !now.Deny:
		allow := conf.Lookup("", "", allowKey)
		gaps = append(gaps, Gap{What: "denial by default", Setting: allow, Line: allowKey + "=true", Meant: written(allow)})
	}
	for _, l := range conf.Listeners {
		gaps = append(gaps, s.listenerGaps(conf, now, l)...)
	}
	return gaps
}

func (s State) listenerGaps(conf *config.Server, now State, l config.Listener) (gaps []Gap) {
	is := now.Listeners[l.Name]
	was, known := s.Listeners[l.Name]
	// inherits reports whether l takes the clients of a listener that had a protection: it is new, or that one is gone.
	inherits := func(has func(Listener) bool) bool {
		for name, old := range s.Listeners {
			if _, stays := now.Listeners[name]; has(old) && (!known || !stays) {
				return true
			}
		}
		return false
	}
	// A listener that keeps its name can change its protocol only through the map.
	switch {
	case is.TLS:
	case was.TLS:
		gaps = append(gaps, mapGap(conf, "encryption", l))
	case inherits(Listener.encrypts):
		gaps = append(gaps, listGap(conf, "encryption", l))
	}
	switch {
	case is.authenticates():
	case was.SASL, was.Certificates && !is.TLS:
		gaps = append(gaps, mapGap(conf, "logins", l))
	case !was.Certificates && inherits(Listener.authenticates):
		gaps = append(gaps, listGap(conf, "logins", l))
	}
	// No protocol shows whether clients need certificates. SASL may take their place.
	onlyCertificates := func(old Listener) bool { return old.Certificates && !old.SASL }
	lost := was.Certificates && (was.SASL || !is.SASL)
	notTakenOver := !known && !is.SASL && s.some(onlyCertificates)
	if is.TLS && !is.Certificates && (lost || notTakenOver) {
		gaps = append(gaps, certificateGap(conf, l, was))
	}
	return gaps
}

func listGap(conf *config.Server, what string, l config.Listener) Gap {
	var all []string
	for _, l := range conf.Listeners {
		all = append(all, l.String())
	}
	listed, value := conf.Lookup("", "", listenersKey), strings.Join(all, ",")
	if listed.Value == defaultListener && listed.Given() { // the advice must differ from the package's line
		value = "PLAINTEXT://localhost:9092"
	}
	return Gap{What: what + " on " + l.String(), Setting: listed, Line: listenersKey + "=" + value, Meant: written(listed)}
}

func mapGap(conf *config.Server, what string, l config.Listener) Gap {
	var pairs []string
	for _, l := range conf.Listeners {
		pairs = append(pairs, l.Name+":"+conf.Protocol(l.Name).String())
	}
	mapped := conf.Lookup("", "", protocolsKey)
	return Gap{
		What: what + " on " + l.String(), Setting: mapped, Line: protocolsKey + "=" + strings.Join(pairs, ","),
		Meant: written(mapped),
	}
}

// asksLess reports whether a value of ssl.client.auth is given that lets clients in without a certificate.
func asksLess(auth config.Setting) bool {
	return auth.Given() && (strings.EqualFold(auth.Value, "none") || strings.EqualFold(auth.Value, "requested"))
}

func certificateGap(conf *config.Server, l config.Listener, was Listener) Gap {
	auth := conf.Lookup(l.Name, "", clientAuthKey)
	own := "listener.name." + strings.ToLower(l.Name) + "." + clientAuthKey
	if was.Exception && auth.Scope != config.ScopeListener {
		auth = config.Setting{Key: own}
	}
	return Gap{
		What: "client certificates on " + l.String(), Setting: auth, Meant: asksLess(auth) && written(auth),
		Line: own + "=none",
	}
}

// slip guesses why the setting of a gap is missing.
func (g Gap) slip(conf *config.Server) string {
	s := g.Setting
	switch {
	case s.Given() && s.Value == "":
		return fmt.Sprintf("a variable for %s is empty (%s)", s.Key, s.Origin)
	case fromChart(conf.Lookup("", "", protocolsKey)):
		return "the chart's values have lost tls or auth"
	case !hasOwnSettings(conf):
		return "--config was forgotten, or its file is empty, replaced or not mounted"
	case s.Origin == "flags":
		return "--listen has taken the place of listeners"
	case s.Given() && written(s):
		return fmt.Sprintf("%s=%s (%s) does not provide it", s.Key, s.Value, s.Origin)
	}
	return "the line or variable for " + s.Key + " was removed or mistyped"
}

// Refusal is the error for settings that merely lack a protection.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// WrongSetting tells gregor serve that another attempt would fail too.
func (Refusal) WrongSetting() {}

// Check returns a Refusal for the gaps that nobody has meant.
func (s State) Check(conf *config.Server) error {
	var lacking, lines []string
	slip, where := "", "in the file or with --set"
	for _, g := range s.Gaps(conf) {
		if g.Meant {
			continue
		}
		lacking = append(lacking, g.What)
		if fromChart(g.Setting) { // its config does not take this key
			g.Line = strings.Replace(g.Line, protocolsKey, "GREGOR_LISTENER_SECURITY_PROTOCOL_MAP", 1)
			where = "keys in the chart's config, and variables in its extraEnv"
		}
		if !slices.Contains(lines, g.Line) {
			lines = append(lines, g.Line)
		}
		slip = cmp.Or(slip, g.slip(conf))
		if g.Setting.Origin == "flags" {
			where = "in the file or with --set, in place of --listen"
		}
	}
	if lacking == nil {
		return nil
	}
	return Refusal(fmt.Sprintf("the data is secured, but these settings lack %s; probably %s; correct that, or to open "+
		"the data, write %s: %s", and(lacking), slip, where, strings.Join(lines, " ")))
}

// CheckQuorumAccess is Check for the gaps that would let others send a node the requests of the quorum: a lost
// authorizer, or a weaker inter-broker listener. It returns nil if there is no such gap that nobody has meant.
func (s State) CheckQuorumAccess(conf *config.Server) error {
	var gaps []Gap
	// Without logins, an authorizer cannot tell the nodes from others anyway.
	if Of(conf).Listeners[conf.InterBrokerListener].authenticates() {
		gaps = slices.DeleteFunc(s.Gaps(conf), func(g Gap) bool { return g.Setting.Key != authorizerKey })
	}
	for _, l := range conf.Listeners {
		if l.Name == conf.InterBrokerListener {
			gaps = append(gaps, s.listenerGaps(conf, Of(conf), l)...)
		}
	}
	if slices.ContainsFunc(gaps, func(g Gap) bool { return !g.Meant }) {
		return s.Check(conf)
	}
	return nil
}

func (s State) names() []string { return slices.Sorted(maps.Keys(s.Listeners)) }

// and returns a text such as "a, b and c".
func and(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}
