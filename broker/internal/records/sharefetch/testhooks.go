package sharefetch

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// PassIdleTimeout does to the share partitions of a group what their timers do after idleTimeout without a request.
func (h *Handler) PassIdleTimeout(group string) {
	for _, s := range h.loaded.ofGroup(group) {
		s.mu.Lock()
		s.lastUsed -= idleTimeout
		s.mu.Unlock()
		s.tick()
	}
}

// Verifying reports whether a share partition of a group is still comparing itself with its stored state.
func (h *Handler) Verifying(group string) (verifying bool) {
	for _, s := range h.loaded.ofGroup(group) {
		s.mu.Lock()
		verifying = verifying || s.verifying
		s.mu.Unlock()
	}
	return verifying
}

// LimitLoads lowers maxLoads to n. It must be called once, while nothing is loading.
func (h *Handler) LimitLoads(n int32) { h.loads.Add(maxLoads - n) }
