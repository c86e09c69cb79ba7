package deferred

// Log is a log with deferred appends. Implementations are comparable.
type Log interface {
	// Commit sees to it that the deferred appends are synced. With here, it may do so on the caller's goroutine.
	// Otherwise it does not block.
	Commit(here bool)
}

// Logs are logs that were in the same directory when they were appended to.
type Logs struct {
	first Log // apart from the others, so that one log needs no allocation
	rest  []Log
}

// Commit calls Commit of each log. The first call writes the directory's commit log, and each starts the sync of its
// own segment if it needs one.
func (l Logs) Commit(here bool) {
	l.first.Commit(here)
	for _, other := range l.rest {
		other.Commit(false)
	}
}

// Slot holds the logs that a connection has yet to commit.
type Slot struct {
	dir  string
	logs Logs
}

// Offer reports whether the connection will commit l, which is in the directory dir. A slot takes the logs of one
// directory at a time, so that a slow disk does not delay the syncs of another. A nil slot takes none.
func (s *Slot) Offer(dir string, l Log) bool {
	switch {
	case s == nil:
		return false
	case !s.Filled():
		s.dir, s.logs.first = dir, l
	case dir != s.dir:
		return false
	case l != s.logs.first:
		s.logs.rest = append(s.logs.rest, l)
	}
	return true
}

// Filled reports whether there is a log to commit.
func (s *Slot) Filled() bool { return s != nil && s.logs.first != nil }

// Take empties a slot that is filled, and returns what it held.
func (s *Slot) Take() Logs {
	logs := s.logs
	*s = Slot{}
	return logs
}
