package listeners

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

const (
	commandClientID = "gregor-cli"
	warnAtPercent   = 80
	// maxNamed bounds the clients that a problem names, and the addresses that get a problem.
	maxNamed = 3
)

// LimitWatcher lets gregor's commands in above max.connections, and reports the clients that use up a limit of
// connections.
type LimitWatcher struct {
	Router   *api.Router
	Refusals *refusal.Log
	Server   *wire.Server
}

// ProduceRefused is called by package wire for a request that it has not passed on.
func (w *LimitWatcher) ProduceRefused(req *wire.Request, tooLarge bool, detail string) {
	r := refusal.Refusal{Reason: refusal.BadRequest, Error: detail}
	if tooLarge {
		r.Reason = refusal.RequestTooLarge
	}
	w.Refusals.Add(w.Router.Identify(req), r)
}

// Answered is called by package wire for each response to a client, except those to Produce.
func (w *LimitWatcher) Answered(req *wire.Request, response any) {
	w.Refusals.Answered(w.Router, req, response)
}

// MayBeFromAdmin reports whether a request is from one of gregor's commands, and its user may describe the cluster. The
// right alone is not enough, because the application that leaks connections may have it too.
func (w *LimitWatcher) MayBeFromAdmin(req *wire.Request) bool {
	if req.ClientID != commandClientID && req.Conn.SoftwareName != protocol.SoftwareName {
		return false
	}
	switch {
	case traits.IsPartOfLogin(req.Key):
		return true
	case traits.CarriesRecords(req.Key):
		return false
	}
	return w.Router.Identify(req).May(api.Describe, api.Cluster())
}

// Problems is the health check.
func (w *LimitWatcher) Problems(broker int32) []problem.Problem {
	limits, conns := w.Server.Limited()
	all := limitProblems(broker, "max.connections", limits.MaxConns, conns)
	byListener, byAddress := map[string][]wire.Connection{}, map[netip.Addr][]wire.Connection{}
	for _, c := range conns {
		byListener[c.Listener] = append(byListener[c.Listener], c)
		byAddress[ipOf(c.Remote)] = append(byAddress[ipOf(c.Remote)], c)
	}
	for _, name := range slices.Sorted(maps.Keys(limits.PerListener)) {
		key := "listener.name." + strings.ToLower(name) + ".max.connections"
		all = append(all, limitProblems(broker, key, limits.PerListener[name], byListener[name])...)
	}
	var ofAddresses []problem.Problem
	for _, ip := range slices.SortedFunc(maps.Keys(byAddress), netip.Addr.Compare) {
		key, limit := "max.connections.per.ip", limits.MaxConnsPerIP
		if own, ok := limits.PerIP[ip]; ok {
			key, limit = key+".overrides", own
		}
		ofAddresses = append(ofAddresses, limitProblems(broker, key, limit, byAddress[ip])...)
	}
	worstFirst := problem.Join(ofAddresses)
	return append(all, worstFirst[:min(len(worstFirst), maxNamed)]...)
}

// limitProblems returns a problem if the connections are near a limit. A limit of 0 is none, or a ban that is meant.
func limitProblems(broker int32, key string, limit int, conns []wire.Connection) []problem.Problem {
	if limit <= 0 || len(conns)*100/limit < warnAtPercent {
		return nil
	}
	p := problem.Problem{
		Kind: problem.ManyConnections, Subject: problem.Broker(broker),
		Cause:  fmt.Sprintf("broker %d has %d of the %d connections that %s allows", broker, len(conns), limit, key),
		Detail: largestHolders(conns),
	}.WithFix("restart or correct a client that leaks them, or raise the limit with %s", advice.Command("config set"))
	if len(conns) >= limit {
		p.Kind = problem.ConnectionLimit
		p.Cause += ", and refuses more"
	}
	return []problem.Problem{p}
}

// largestHolders names the clients with the most connections. Many libraries number their instances, so it ignores a
// number at the end of a client id.
func largestHolders(conns []wire.Connection) string {
	held := map[string]int{}
	for _, c := range conns {
		name := fmt.Sprintf("client %.60q at %s", strings.TrimRight(c.ClientID, "-0123456789"), ipOf(c.Remote))
		if c.User != "" {
			name += fmt.Sprintf(" as %.60q", c.User)
		}
		held[name]++
	}
	names := slices.SortedFunc(maps.Keys(held), func(a, b string) int { return cmp.Or(held[b]-held[a], cmp.Compare(a, b)) })
	names = names[:min(len(names), maxNamed)]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s holds %d", name, held[name])
	}
	return strings.Join(names, ", ")
}
