package formation

import (
	"context"
	"fmt"
)

// checkLeader returns an error if this node has committed entries that the leader, if it has answered, lacks.
func (s situation) checkLeader() error {
	for _, a := range s.answers {
		if a.leads() && a.Quorum == s.self.Quorum && a.Process != s.self.Process {
			if err := s.self.History.CheckLeader(a.Member.Node, a.History); err != nil {
				return err
			}
		}
	}
	return nil
}

// askAbsent learns which of the members without a session stay away because they have entries that the leader lacks.
func (s *starter) askAbsent(ctx context.Context, m *Member) {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	var absent []string
	for _, server := range m.Node.Servers() {
		if !m.Node.HasSession(server.Node) {
			absent = append(absent, server.Address)
		}
	}
	reasons := map[int32]string{}
	for _, a := range askAll(ctx, s.Network, hello{}, absent) {
		if a.Diverged != "" && a.Quorum == m.Identity.Quorum {
			reasons[a.Member.Node] = a.Diverged
		}
	}
	m.diverged.Store(&reasons)
}

// Diverged returns a message for each other node that is known to have committed entries which the leader lacks.
func (m *Member) Diverged() (messages []string) {
	for _, p := range m.Node.Status().Servers {
		var reason string
		if p.Diverged != nil {
			reason = p.Diverged.Error()
		} else if asked := m.diverged.Load(); asked != nil {
			reason = (*asked)[p.Node]
		}
		if reason != "" && !m.Node.HasSession(p.Node) {
			messages = append(messages, fmt.Sprintf("node %d reports: %s", p.Node, reason))
		}
	}
	return messages
}
