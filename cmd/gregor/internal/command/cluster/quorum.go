package cluster

import (
	"time"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
)

func showQuorum(p *terminal.Page, q *topology.Quorum) {
	p.Row("NODE", "QUORUM-ROLE", "STATE", "LAG", "LAST-CONTACT")
	for _, m := range q.Members {
		state, contact := "up", ""
		if m.Away {
			state = "away"
		}
		if m.LastContactMs != nil && m.Role != topology.Leader {
			contact = roughly(time.Duration(*m.LastContactMs) * time.Millisecond)
		}
		p.Row(m.ID, m.Role, state, m.Lag, contact)
	}
	switch {
	case q.Leader == nil:
		p.Linef("The quorum has no leader. The state of brokers and partitions is the last that it has stored.")
	case q.FailureTolerance == 0:
		p.Linef("The quorum does not survive the loss of another voter.")
	default:
		p.Linef("The quorum survives the loss of %s.", terminal.Count(q.FailureTolerance, "voter"))
	}
}

func roughly(d time.Duration) string {
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}
