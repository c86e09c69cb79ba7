package sharefetch

// PassIdleTimeout does to the share partitions of group g what their timers do after idleTimeout without a request.
func (h *Handler) PassIdleTimeout() {
	for _, s := range h.loaded.ofGroup("g") {
		s.mu.Lock()
		s.lastUsed -= idleTimeout
		s.mu.Unlock()
		s.tick()
	}
}

// LimitLoads lowers maxLoads to n. It must be called once, while nothing is loading.
func (h *Handler) LimitLoads(n int32) { h.loads.Add(maxLoads - n) }
