package protection

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/problem"
)

// Broker is what is known of one broker of a cluster. One that is down and has never told its state has none.
type Broker struct {
	State
	Running bool
}

// next returns what to remember of a cluster. A protection comes when every broker has it. It goes when no running
// broker has it, so that one which was down for that round can start with the same settings as the others. At least half
// must have given it up, or one open broker would decide for all while the others restart.
func (s State) next(brokers map[int32]Broker) State {
	settle := func(remembered bool, has func(State) bool) bool {
		having, lacking, running := 0, 0, false
		for _, b := range brokers {
			if has(b.State) {
				having++
				running = running || b.Running
			} else if len(b.Listeners) > 0 { // it has told its state
				lacking++
			}
		}
		return having == len(brokers) || (remembered && (running || having > lacking))
	}
	next := State{
		Authorizer: settle(s.Authorizer, func(b State) bool { return b.Authorizer }),
		Deny:       settle(s.Deny, func(b State) bool { return b.Deny }),
		Listeners:  map[string]Listener{},
	}
	for _, b := range brokers {
		for name := range b.Listeners {
			old := s.Listeners[name]
			next.Listeners[name] = Listener{
				TLS:          settle(old.TLS, func(b State) bool { return b.Listeners[name].TLS }),
				SASL:         settle(old.SASL, func(b State) bool { return b.Listeners[name].SASL }),
				Certificates: settle(old.Certificates, func(b State) bool { return b.Listeners[name].Certificates }),
				Exception:    settle(old.Exception, func(b State) bool { return b.Listeners[name].Exception }),
			}
		}
	}
	return next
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
