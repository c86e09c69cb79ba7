package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
)

const (
	// tick is how often new names and those that fail are looked up.
	tick = time.Second
	// refreshAfter is how often the other names are.
	refreshAfter = 10 * time.Second
	// outageTicks is how long a name must fail before that is reported. Ticks are counted, so that a pause of this
	// process is not blamed on DNS.
	outageTicks = 4
	// forgetAfter is how long the addresses of a name that nobody uses are kept.
	forgetAfter = 24 * time.Hour
)

// Outage lists the names of running peers and of ZooKeeper that DNS does not resolve.
type Outage struct {
	Names []string // sorted
	Cause error    // of the first name
}

// Keep has Follow treat a name like that of a peer.
func (h *Hosts) Keep(name string) {
	if isName(name) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.host(name).kept = true
	}
}

// Follow keeps the addresses of the hosts that peers returns current until Close, whether or not they are dialed.
func (h *Hosts) Follow(peers func() []string) {
	h.running.Go(func() {
		for {
			h.report(h.refreshAll(peers()))
			if backoff.Sleep(h.ctx, tick) != nil {
				return
			}
		}
	})
}

func (h *Hosts) refreshAll(peers []string) (before, after Outage) {
	h.mu.Lock()
	defer h.mu.Unlock()
	isPeer := map[*host]bool{}
	for _, name := range peers {
		if isName(name) {
			isPeer[h.host(name)] = true
		}
	}
	for name, known := range h.byName {
		needed, age := isPeer[known] || known.kept, time.Since(known.asked)
		if !needed {
			known.failing = 0 // a node that is down may well have no name
		} else if known.err != nil || known.pending != nil {
			known.failing++
		}
		if known.failing >= outageTicks {
			after.Names = append(after.Names, name)
		}
		switch used := needed || len(known.conns) > 0; {
		case used && (known.err != nil || age >= refreshAfter):
			h.refresh(name, known)
		case age >= forgetAfter:
			delete(h.byName, name)
		}
	}
	if slices.Sort(after.Names); len(after.Names) > 0 {
		after.Cause = h.byName[after.Names[0]].problem(after.Names[0])
	}
	before, h.outage = h.outage, after
	return before, after
}

func (h *Hosts) report(before, after Outage) {
	switch {
	case before.Cause == nil && after.Cause != nil:
		h.logger.Warn("DNS does not resolve the names of peers, so their last known addresses are used; "+
			"repair DNS before a node restarts or moves", "names", strings.Join(after.Names, ","), "error", after.Cause)
	case before.Cause != nil && after.Cause == nil:
		h.logger.Info("DNS resolves the names of all running peers again")
	}
}

// Outage returns what Follow has found.
func (h *Hosts) Outage() Outage {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.outage
}

// Problems returns the outage as a warning of a broker.
func (o Outage) Problems(broker int32) []problem.Problem {
	if o.Cause == nil {
		return nil
	}
	return []problem.Problem{{
		Kind: problem.DNSOutage, Subject: problem.Broker(broker),
		Cause: fmt.Sprintf("broker %d cannot resolve %s and uses the last known addresses (%v)",
			broker, strings.Join(o.Names, ", "), o.Cause),
		Fix: "repair DNS before a node restarts or moves",
	}}
}
