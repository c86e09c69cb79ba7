package wire

// assertNoMemoryHeld follows the end of all connections. It runs only behind invariants.Enabled.
func (s *Server) assertNoMemoryHeld() {
	s.budget.AssertUnused("requests")
	s.loginBudget.AssertUnused("requests before a login")
	s.peers.AssertUnused("requests of exempt connections")
	s.bursts.AssertUnused("responses over TLS")
	s.buffers.uploads.AssertUnused("uploads")
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gate != nil {
		s.gate.budget.AssertUnused("requests with priority")
	}
}
