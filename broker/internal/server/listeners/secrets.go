package listeners

import (
	"fmt"

	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// ChangeSecrets is Change for settings that differ at most in secrets. It needs no metadata, so it also works on a node
// that its old secrets keep out of the cluster. It does nothing before the first listener is open.
func (s *Set) ChangeSecrets(conf *config.Server, commit func()) error {
	s.opening.Lock()
	defer s.opening.Unlock()
	if !s.secured.Load() || s.life.Err() != nil {
		return nil
	}
	p, err := s.prepare(conf)
	if err != nil {
		return err
	}
	commit()
	s.commit(p)
	return s.sasl.UpdateInterimUser(s.PeerSCRAMLogin())
}

func (s *Set) passwordProblems() []problem.Problem {
	live, logins := s.cluster.Snapshot(), s.sasl.Listener(s.initial.InterBrokerListener)
	if live == nil || logins == nil || !logins.AwaitsPassword(s.peerMechanism()) {
		return nil
	}
	user := advice.Operand(logins.ClientUser(s.peerMechanism()))
	p := problem.Problem{
		Kind: problem.StaleLogin, Subject: problem.Broker(live.Self),
		Cause: fmt.Sprintf("broker %d has a new password that the cluster lacks; it logs in with the previous one, "+
			"and could not rejoin after a restart", live.Self),
	}
	return []problem.Problem{p.WithFix("once every broker has the new password, set it with %s",
		advice.Command("security user create", user, "--replace"))}
}
