package protection

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
)

// loss is one way in which settings admit more than the remembered state.
type loss struct {
	// reading has the key to blame, and its setting.
	reading
	// protection is what was lost, such as "logins". It is empty for a restriction that has no name.
	protection string
	// before is the remembered value of the reading. It is empty if a listener has lost its protocol.
	before string
}

// losses compares settings with the remembered state.
func (s State) losses(conf *config.Server) (all []loss) {
	now := summaryOf(conf)
	s = s.withRenamedListeners(now)
	remembered := s.allValues()
	for _, r := range readings(conf) {
		before, known := remembered[r.name()]
		switch {
		case r.key.Name == clientAuthKey:
			before, known = s.certificatesBefore(now, r.listener.Name, before)
		case r.key.Name == listenersKey && s.Values != nil && !s.hasListener(r.listener.Name):
			// Any new listener admits somebody. If it lacks a protection as well, that is the loss to name.
			before, known = config.ReachOff, s.protocolLosses(conf, now, r.listener) == nil
			r.source = s.sourceOfListener(conf, r.listener, r.source)
		}
		if !known || (!r.key.Weakens(r.value, before) && !s.revives(conf, r.source)) {
			continue
		}
		l := loss{reading: r, protection: r.key.Protection, before: before}
		if r.key.Order == config.Restricts && r.value != "" { // the protection is still there, with another value
			l.protection = ""
		}
		all = append(all, l)
	}
	for _, l := range conf.Listeners {
		all = append(all, s.protocolLosses(conf, now, l)...)
	}
	return all
}

// withRenamedListeners returns the state in which each new listener has taken over from listeners that are gone. It is
// the same listener if one of them had the same summary. Otherwise it takes over their values, but stays new.
func (s State) withRenamedListeners(now State) State {
	gone := slices.DeleteFunc(s.names(), now.hasListener)
	s.Listeners, s.Values = maps.Clone(s.Listeners), maps.Clone(s.Values)
	for _, name := range slices.DeleteFunc(now.names(), s.hasListener) {
		predecessors := gone
		isSame := func(old string) bool { return s.hasListener(old) && s.Listeners[old] == now.Listeners[name] }
		if i := slices.IndexFunc(gone, isSame); i >= 0 {
			predecessors = gone[i : i+1]
			s.Listeners[name] = s.Listeners[gone[i]]
			delete(s.Listeners, gone[i])
		}
		for _, old := range predecessors {
			s.copyValues(old, name)
		}
	}
	return s
}

func (s State) hasListener(name string) bool {
	_, has := s.Listeners[name]
	return has
}

func (s State) copyValues(from, to string) {
	for name, value := range maps.Clone(s.Values) {
		if rest, found := strings.CutPrefix(name, from+"/"); found {
			s.Values[to+"/"+rest] = value
		}
	}
}

// certificatesBefore corrects the remembered ssl.client.auth of a TLS listener, because logins can take the place of
// client certificates, and no protocol shows whether a new listener asks for them.
func (s State) certificatesBefore(now State, listener, remembered string) (before string, known bool) {
	is, isKafkaListener := now.Listeners[listener]
	was, existed := s.Listeners[listener]
	onlyCertificates := func(old Listener) bool { return old.Certificates && !old.SASL }
	switch {
	case is.SASL && !was.SASL:
		return "", false
	case isKafkaListener && !existed && s.some(onlyCertificates):
		return certificatesRequired, true
	}
	return remembered, remembered != ""
}

// protocolLosses returns what the security protocol of a listener lacks.
func (s State) protocolLosses(conf *config.Server, now State, l config.Listener) (all []loss) {
	is := now.Listeners[l.Name]
	was, existed := s.Listeners[l.Name]
	// inherits reports whether l takes the clients of a listener that had a protection: it is new, or all those are
	// gone.
	inherits := func(has func(Listener) bool) bool { return s.some(has) && (!existed || !now.some(has)) }
	lose := func(protection, key string) {
		r := reading{key: config.AccessKey{Name: key}, place: place{listener: l}, source: conf.Lookup("", "", key)}
		r.source = s.sourceOfListener(conf, l, r.source)
		all = append(all, loss{reading: r, protection: protection})
	}
	// A listener that keeps its name can change its protocol only through the map.
	switch {
	case is.TLS:
	case was.TLS:
		lose("encryption", protocolsKey)
	case inherits(Listener.encrypts):
		lose("encryption", listenersKey)
	}
	switch {
	case is.authenticates():
	case was.SASL, was.Certificates && !is.TLS:
		lose("logins", protocolsKey)
	case !was.Certificates && inherits(Listener.authenticates):
		lose("logins", listenersKey)
	}
	// Logins can take the place of client certificates, but they admit other people, so somebody must have chosen them.
	replacesCertificates := was.Certificates && !was.SASL && is.SASL && !is.Certificates
	if replacesCertificates && !s.hasChosenProtocols(conf) {
		lose("client certificates", protocolsKey)
	}
	return all
}

// hasChosenProtocols accepts the chart's line, because lost values can take logins out of it but never put them in.
func (s State) hasChosenProtocols(conf *config.Server) bool {
	return isFromChart(conf) || s.isNewlyWritten(conf, conf.Lookup("", "", protocolsKey), config.Access{})
}

// sourceOfListener returns advertised.listeners for a new listener that --kafka-env has derived from it. That key says
// nothing of the address to listen on, and changes with the machine, so it decides nothing for the other listeners.
func (s State) sourceOfListener(conf *config.Server, l config.Listener, source config.Setting) config.Setting {
	listeners := conf.Lookup("", "", listenersKey)
	if listeners.Given() && lineOf(conf, listeners).Kind == config.DerivedLine && !s.hasListener(l.Name) {
		return conf.Lookup("", "", "advertised.listeners")
	}
	return source
}
