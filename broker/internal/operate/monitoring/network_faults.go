package monitoring

import (
	"slices"

	"gregor/internal/problem"
)

func writeNetworkFaults(p *page, problems []problem.Problem) {
	has := func(kind problem.Kind) bool {
		return slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Kind == kind })
	}
	p.gauge("gregor_cut_off", "Whether this broker is cut off from its cluster and sends clients away.").
		set(oneIf(has(problem.CutOff)))
	p.gauge("gregor_dns_outage", "Whether DNS fails for the name of a running broker or of ZooKeeper.").
		set(oneIf(has(problem.DNSOutage)))
}
