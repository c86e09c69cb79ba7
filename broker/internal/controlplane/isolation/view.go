package isolation

import (
	"slices"

	"gregor/broker/internal/replication/liveness"
)

// view is what this broker knows of the cluster in one round. Its methods are the rules.
type view struct {
	self, controller int32
	peers            []peer  // the other registered brokers, sorted by id
	voters           []int32 // of the built-in quorum; nil on ZooKeeper
	// responding are the voters that respond to the quorum's calls, and gone those that refuse them.
	responding, gone []int32
}

type peer struct {
	id           int32
	silent, down bool
	reach        *liveness.Reach // nil unless the peer responds and reports it
}

// misses reports whether the peer says that it cannot reach a broker.
func (p peer) misses(id int32) bool { return p.reach != nil && slices.Contains(p.reach.Silent, id) }

// isInformed reports whether the peer says which brokers are registered, and has that from a controller.
func (p peer) isInformed() bool { return p.reach != nil && !p.reach.Uninformed }

func (v view) peer(id int32) peer {
	if i := slices.IndexFunc(v.peers, func(p peer) bool { return p.id == id }); i >= 0 {
		return v.peers[i]
	}
	return peer{}
}

func (v view) silent() (ids []int32) {
	for _, p := range v.peers {
		if p.silent {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// unregistered reports whether the controller, or else every broker that reports, no longer counts this broker.
func (v view) unregistered() bool {
	if controller := v.peer(v.controller); controller.isInformed() {
		return !slices.Contains(controller.reach.Registered, v.self)
	}
	reported := false
	for _, p := range v.peers {
		if p.reach != nil && slices.Contains(p.reach.Registered, v.self) {
			return false
		}
		reported = reported || p.isInformed()
	}
	return reported
}

// outnumbered reports whether the silent brokers could be running the cluster without this one. Those that refuse
// connections are dead, and cannot. A voter that was not registered may have returned since the cut began.
func (v view) outnumbered() bool {
	silent := v.silent()
	if v.voters != nil {
		unseen := slices.DeleteFunc(slices.Clone(v.voters), func(id int32) bool {
			return id == v.self || slices.ContainsFunc(v.peers, func(p peer) bool { return p.id == id && !p.silent })
		})
		return (len(silent) > 0 && len(unseen) > len(v.voters)/2) || v.missedReturn()
	}
	thisSide := 1
	for _, p := range v.peers {
		if !p.silent && !p.down {
			thisSide++
		}
	}
	return len(silent) >= thisSide
}

// unregisteredVoters returns the other voters that this broker does not count as alive. It sends them no heartbeats.
func (v view) unregisteredVoters() []int32 {
	return slices.DeleteFunc(slices.Clone(v.voters), func(id int32) bool {
		return id == v.self || slices.ContainsFunc(v.peers, func(p peer) bool { return p.id == id })
	})
}

// missedReturn reports whether a majority of the voters may have registered again without this broker learning of it.
// That happens to a leader of the quorum that ends their sessions because of its own network, and is then replaced. One
// of them must respond, because a node that was stopped need not refuse connections.
func (v view) missedReturn() bool {
	mayRun := slices.DeleteFunc(v.unregisteredVoters(), func(id int32) bool { return slices.Contains(v.gone, id) })
	oneResponds := slices.ContainsFunc(mayRun, func(id int32) bool { return slices.Contains(v.responding, id) })
	return oneResponds && len(mayRun) > len(v.voters)/2
}

// roundsToTurnAway returns how many rounds in a row must find this broker cut off before it sends its clients away.
func (v view) roundsToTurnAway(cause Cause) int {
	switch {
	case cause != Outnumbered:
		return roundsToDecide
	case v.controller == v.self:
		return roundsIfController
	}
	return roundsIfOutnumbered
}

// deposes reports whether this broker ends the controller's term, given what it has found out about itself. Having
// missed the decisions of a silent controller is no obstacle: the whole majority may have, and only a new controller
// can tell them.
func (v view) deposes(own Cause) bool {
	entitled := own == Connected || own == Replaced && v.peer(v.controller).silent
	return entitled && v.succeedsController()
}

// succeedsController reports whether this broker should replace the controller. That is so if a majority has no contact
// with the controller, or if this broker has contact with more brokers than the controller has. Neither holds against
// the successor, once that has reached the others, so the role does not move back and forth. Several brokers may try,
// and the tree lets one succeed.
func (v view) succeedsController() bool {
	controller := v.peer(v.controller)
	isMissed := controller.silent || controller.down
	var cut, shutOut int // the brokers without contact to the controller, and those of them that this one reaches
	for _, p := range v.peers {
		// A broker that has just started learns of the others only from the controller, so it cannot miss that one.
		awaitsController := isMissed && p.reach != nil && p.reach.Uninformed
		if !p.misses(v.controller) && !controller.misses(p.id) && !awaitsController {
			continue
		}
		cut++
		if !p.silent && p.reach != nil {
			shutOut++
		}
	}
	if isMissed {
		return 1+shutOut > (len(v.peers)+1)/2
	}
	return controller.reach != nil && shutOut > 0 && len(v.silent()) < cut
}

// troubled reports whether any broker misses another, or most voters are unregistered. Otherwise no rule can apply,
// whoever becomes the controller.
func (v view) troubled() bool {
	if len(v.unregisteredVoters()) > len(v.voters)/2 {
		return true
	}
	return slices.ContainsFunc(v.peers, func(p peer) bool {
		return p.silent || p.reach != nil && (len(p.reach.Silent) > 0 || !slices.Contains(p.reach.Registered, v.self))
	})
}
