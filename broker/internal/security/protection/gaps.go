package protection

import (
	"slices"

	"gregor/internal/config"
)

// Gap is one way in which settings admit more than those with which the data was secured.
type Gap struct {
	loss
	// Meant reports whether somebody has decided on it. All other gaps are refused.
	Meant bool
	// waived says that only gregor.security.give.up has decided on it.
	waived bool
}

// Gaps returns what the settings lack of s.
func (s State) Gaps(conf *config.Server) (gaps []Gap) {
	for _, l := range s.losses(conf) {
		g := Gap{loss: l, Meant: s.isDecided(conf, l)}
		if !g.Meant && s.isWaived(conf, l) {
			g.Meant, g.waived = true, true
		}
		gaps = append(gaps, g)
	}
	return gaps
}

// Check returns a Refusal for the gaps that nobody has meant.
func (s State) Check(conf *config.Server) error {
	return s.checkSome(conf, func(Gap) bool { return true })
}

// CheckQuorumAccess is Check for the gaps that would let others send a node the requests of the quorum: a lost
// authorizer, or a weaker inter-broker listener.
func (s State) CheckQuorumAccess(conf *config.Server) error {
	return s.checkSome(conf, func(g Gap) bool {
		if g.key.Name == authorizerKey { // without logins, it cannot tell the nodes from others anyway
			return conf.Authenticates(conf.InterBrokerListener)
		}
		return g.protection != "" && g.listener.Name == conf.InterBrokerListener
	})
}

// checkSome refuses if a gap that counts is not meant. The refusal covers all gaps, so that its advice is complete.
func (s State) checkSome(conf *config.Server, counts func(Gap) bool) error {
	gaps := s.Gaps(conf)
	if slices.ContainsFunc(gaps, func(g Gap) bool { return counts(g) && !g.Meant }) {
		return s.refusal(conf, gaps)
	}
	return nil
}

// isDecided is the rule: a loss is a decision only if somebody has newly written the value that causes it.
func (s State) isDecided(conf *config.Server, l loss) bool {
	if l.key.Name == authorizerKey && s.undoesAuthorizer(conf) {
		return true
	}
	if l.key.Waiver != "" {
		waiver := conf.Lookup(l.listener.Name, l.mechanism, l.key.Waiver)
		if waiver.Bool() && s.isNewlyWritten(conf, waiver, config.Access{}) {
			return true
		}
	}
	// Release 0.7 has remembered no lines, but it knew when the general line was overridden.
	if l.key.Name == clientAuthKey && s.Lines == nil && s.Listeners[l.listener.Name].Exception {
		return l.source.Scope == config.ScopeListener && isWritten(conf, l.source, l.key.Access)
	}
	return s.isNewlyWritten(conf, l.source, l.key.Access)
}

// isWaived reports whether the key of a loss is in a newly written gregor.security.give.up.
func (s State) isWaived(conf *config.Server, l loss) bool {
	waiver := conf.Lookup("", "", config.GiveUp.Name())
	return slices.Contains(waiver.List(), l.key.Name) && s.isNewlyWritten(conf, waiver, config.Access{})
}

// isNewlyWritten is false for a line that was there while the data was secured. Such a line was either overridden, or
// it admitted less together with a line that is now lost.
func (s State) isNewlyWritten(conf *config.Server, given config.Setting, access config.Access) bool {
	line := lineOf(conf, given)
	resolved := config.Line{Kind: line.Kind, Key: line.Key, Value: given.Value}
	return isWritten(conf, given, access) && !s.had(line) && !s.had(resolved)
}

// isWritten reports whether a person has written a setting, as opposed to a default, or a variable that is empty.
func isWritten(conf *config.Server, given config.Setting, access config.Access) bool {
	switch lineOf(conf, given).Kind {
	case config.ArgumentLine, config.FileLine, config.DynamicLine:
		return given.Value != "" || access.EmptyIsAValue
	case config.VariableLine, config.AliasLine:
		return given.Value != ""
	case config.FlagLine: // the person has chosen the address, but not the protocol
		return access.Order == config.Address
	}
	return false
}

// undoesAuthorizer recognizes the undoing of the round of securing that added the authorizer: denial by default was
// given up first, the lines that go with the authorizer are gone too, and the other settings are still there.
func (s State) undoesAuthorizer(conf *config.Server) bool {
	for _, key := range config.AccessKeys() {
		goesWithIt := key.Name == authorizerKey || key.Where == config.WithAuthorizer
		if goesWithIt && conf.Lookup("", "", key.Name).Given() {
			return false
		}
	}
	return !s.Deny && hasOwnSettings(conf)
}

// hasOwnSettings is false after a forgotten --config, an empty file or a missing mount, and for the package's file.
func hasOwnSettings(conf *config.Server) bool {
	if isWritten(conf, conf.Lookup("", "", listenersKey), config.Access{}) {
		return true
	}
	return slices.ContainsFunc(conf.Lines, func(line config.Line) bool {
		return line.Kind == config.FileLine && line.Key != "log.dirs"
	})
}
