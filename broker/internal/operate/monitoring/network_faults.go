package monitoring

import (
	"slices"

	"gregor/broker/internal/core/health"
)

func writeNetworkFaults(p *page, problems []health.Problem) {
	has := func(kind string) bool {
		return slices.ContainsFunc(problems, func(p health.Problem) bool { return p.Kind == kind })
	}
	p.gauge("gregor_cut_off", "Whether this broker is cut off from its cluster and sends clients away.").
		set(oneIf(has("cut_off")))
	p.gauge("gregor_dns_outage", "Whether DNS fails for the name of a running broker or of ZooKeeper.").
		set(oneIf(has("dns_outage")))
}
