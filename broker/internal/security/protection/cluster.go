package protection

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/problem"
)

// Broker is what is known of one broker of a cluster. One that is down and has never told its state has none.
type Broker struct {
	State
	Running bool
}

// next returns what to remember of a cluster, whose keys have the given declarations.
func (s State) next(brokers map[int32]Broker) State {
	shared := s.nextSummary(brokers)
	shared.Values = s.nextValues(brokers)
	next := shared
	next.Nodes = map[int32]State{}
	for id, b := range brokers {
		switch {
		case b.Values == nil: // it has not told, or runs Apache Kafka or release 0.7
		case !b.hasAllOf(shared):
			// It has passed the rule, perhaps by a command that left no line behind, so it is compared with itself. Its
			// lines stay out of the shared ones, so that they are still new when the other nodes get them.
			next.Nodes[id] = b.State
		default:
			next.Lines = append(next.Lines, b.Lines...)
			if own := shared.withOwn(b.State, brokers); !own.equal(shared) {
				own.Lines = b.Lines // a line that only the others have is new to this node
				next.Nodes[id] = own
			}
		}
	}
	slices.Sort(next.Lines)
	next.Lines = slices.Compact(next.Lines)
	return next
}

// withOwn returns the shared state with the values of one broker, and with the listeners that not all brokers have. The
// rest of the summary stays shared, so that a round of securing can be taken back until it has reached every node.
func (s State) withOwn(own State, brokers map[int32]Broker) State {
	s.Listeners, s.Values, s.Overridden = maps.Clone(s.Listeners), maps.Clone(own.Values), own.Overridden
	if own.Authorizer && !s.Authorizer {
		delete(s.Values, authorizerKey)
	}
	if own.Deny && !s.Deny {
		delete(s.Values, allowKey)
	}
	for name, l := range own.Listeners {
		lacksIt := func(b Broker) bool { return len(b.Listeners) > 0 && !b.hasListener(name) }
		switch {
		case slices.ContainsFunc(slices.Collect(maps.Values(brokers)), lacksIt):
			s.Listeners[name] = l
		case l.Certificates && !s.Listeners[name].Certificates:
			delete(s.Values, nameOf(name, "", clientAuthKey))
		}
	}
	return s
}

// settle reports whether to remember a protection. It comes when every broker has it. It goes when no running broker
// has it, so that one which was down for that round can start with the same settings as the others. At least half must
// have given it up, or one open broker would decide for all while the others restart. A broker that has not told counts
// for neither side.
func settle(brokers map[int32]Broker, remembered bool, told, has func(State) bool) bool {
	having, lacking, running := 0, 0, false
	for _, b := range brokers {
		if has(b.State) {
			having++
			running = running || b.Running
		} else if told(b.State) {
			lacking++
		}
	}
	return having == len(brokers) || (remembered && (running || having > lacking))
}

func (s State) nextSummary(brokers map[int32]Broker) State {
	told := func(b State) bool { return len(b.Listeners) > 0 }
	next := State{
		Authorizer: settle(brokers, s.Authorizer, told, func(b State) bool { return b.Authorizer }),
		Deny:       settle(brokers, s.Deny, told, func(b State) bool { return b.Deny }),
		Listeners:  map[string]Listener{},
	}
	for _, b := range brokers {
		for name := range b.Listeners {
			settled := func(has func(Listener) bool) bool {
				return settle(brokers, has(s.Listeners[name]), told, func(b State) bool { return has(b.Listeners[name]) })
			}
			next.Listeners[name] = Listener{
				TLS:          settled(func(l Listener) bool { return l.TLS }),
				SASL:         settled(func(l Listener) bool { return l.SASL }),
				Certificates: settled(func(l Listener) bool { return l.Certificates }),
				Exception:    settled(func(l Listener) bool { return l.Exception }),
			}
		}
	}
	return next
}

// nextValues remembers, for each name, the strictest of the brokers' values that settles. Brokers of release 0.7
// and Apache Kafka tell no values, so none is added while they are in the cluster.
func (s State) nextValues(brokers map[int32]Broker) map[string]string {
	candidates := map[string][]string{}
	for _, b := range brokers {
		for name, value := range b.Values {
			candidates[name] = appendNew(candidates[name], value)
		}
	}
	told := func(b State) bool { return b.Values != nil }
	next := map[string]string{}
	for name, values := range candidates {
		access := accessOf(name)
		if access.Order == config.Restricts {
			values = append(values, config.AnyValue)
		}
		slices.Sort(values) // every node must come to the same result
		for _, value := range values {
			has := func(b State) bool { return b.hasValue(access, name, value) }
			best, found := next[name]
			if settle(brokers, has(s), told, has) && (!found || !access.AdmitsMore(value, best)) {
				next[name] = value
			}
		}
	}
	return next
}

func accessOf(name string) config.Access {
	return declarationOf(name[strings.LastIndexByte(name, '/')+1:]).Access
}

// hasValue reports whether s has a value for name that admits no more than the given one.
func (s State) hasValue(access config.Access, name, value string) bool {
	own, has := s.Values[name]
	return has && !access.AdmitsMore(own, value)
}

// hasAllOf reports whether s has every protection of other.
func (s State) hasAllOf(other State) bool {
	if (other.Authorizer && !s.Authorizer) || (other.Deny && !s.Deny) {
		return false
	}
	for name, theirs := range other.Listeners {
		own := s.Listeners[name]
		if (theirs.TLS && !own.TLS) || (theirs.SASL && !own.SASL) || (theirs.Certificates && !own.Certificates) {
			return false
		}
	}
	for name, value := range other.Values {
		if !s.hasValue(accessOf(name), name, value) {
			return false
		}
	}
	return true
}

// lacks returns the protections of other that s does not have. A further listener of other is not one of them.
func (s State) lacks(other State) (lacking []string) {
	if other.Authorizer && !s.Authorizer {
		lacking = append(lacking, "an authorizer")
	} else if other.Deny && !s.Deny {
		lacking = append(lacking, "denial by default")
	}
	for _, name := range s.names() {
		own := s.Listeners[name]
		theirs, shared := other.Listeners[name]
		weaker := func(has func(Listener) bool) bool {
			everywhere := other.some(has) && !other.some(func(l Listener) bool { return !has(l) })
			return !has(own) && (has(theirs) || (!shared && everywhere))
		}
		if weaker(Listener.encrypts) {
			lacking = append(lacking, "encryption on "+name)
		}
		if weaker(Listener.authenticates) {
			lacking = append(lacking, "logins on "+name)
		} else if theirs.Certificates && !own.Certificates && theirs.SASL == own.SASL {
			lacking = append(lacking, "client certificates on "+name)
		}
	}
	return lacking
}

// differences returns a problem for each running broker that is more open than another. All brokers produce the same
// texts, so that health shows each once.
func differences(brokers map[int32]Broker) (all []problem.Problem) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(brokers)), func(id int32) bool { return !brokers[id].Running })
	for _, id := range ids {
		for _, other := range ids {
			lacking := brokers[id].lacks(brokers[other].State)
			if lacking == nil {
				continue
			}
			all = append(all, problem.Problem{
				Kind: problem.ProtectionDiffers, Subject: problem.Broker(id),
				Cause:  fmt.Sprintf("broker %d is more open than broker %d", id, other),
				Detail: "it lacks " + and(lacking),
				Fix:    "finish the rolling change, or correct its settings and restart it",
			})
			break
		}
	}
	return all
}
