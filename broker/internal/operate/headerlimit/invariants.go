package headerlimit

// countConnection notes that a connection has begun or ended. Without connections, the budget must be unused. It runs
// only behind invariants.Enabled.
func (l *listener) countConnection(change int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open += change
	if l.open == 0 {
		l.budget.AssertUnused("the headers of HTTP requests")
	}
}
