package monitoring

import (
	"maps"
	"slices"

	"gregor/internal/problem"
)

func writeProblems(p *page, problems problem.List) {
	counts, ofGroups := map[labelSet]int64{}, map[labelSet]int64{}
	for _, found := range problems {
		counts[labels("kind", found.Kind.Name, "impact", string(found.Kind.Impact))]++
		if found.Subject.Type == problem.GroupType {
			ofGroups[labels("group", found.Subject.Name, "kind", found.Kind.Name, "impact", string(found.Kind.Impact))]++
		}
	}
	gauge := p.gauge("gregor_problem", "Problems that this broker knows of. gregor health has their causes and fixes.")
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		gauge.add(kind, counts[kind])
	}
	gauge = p.gauge("gregor_group_problem", "The part of gregor_problem that concerns one group.")
	for _, group := range admit(p, slices.Sorted(maps.Keys(ofGroups)), 1) {
		gauge.add(group, ofGroups[group])
	}
	p.gauge("gregor_cut_off", "Whether this broker is cut off from its cluster and sends clients away.").
		set(oneIf(problems.Has(problem.CutOff)))
	p.gauge("gregor_dns_outage", "Whether DNS fails for the name of a running broker or of ZooKeeper.").
		set(oneIf(problems.Has(problem.DNSOutage)))
}
