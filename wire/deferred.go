package wire

// DeferredLog is a log with deferred appends. Implementations are comparable.
type DeferredLog interface {
	// Commit sees to it that the deferred appends are synced. With here, it may do so on the caller's goroutine.
	// Otherwise it does not block.
	Commit(here bool)
}

// deferredLogs are logs that were in the same directory when they were appended to.
type deferredLogs struct {
	first DeferredLog // apart from the others, so that one log needs no allocation
	rest  []DeferredLog
}

// commit calls Commit of each log. The first call writes the directory's commit log, and each starts the sync of its
// own segment if it needs one.
func (l deferredLogs) commit(here bool) {
	l.first.Commit(here)
	for _, other := range l.rest {
		other.Commit(false)
	}
}

// Deferred holds the logs that a connection has yet to commit. It belongs to the connection's goroutine.
//
// A handler appends without waking the disk's committer, and offers the log here. The connection first handles the
// other requests that it has received, and then commits once for all of them.
type Deferred struct {
	dir  string
	logs deferredLogs
}

// Offer reports whether the connection will commit l, which is in the directory dir. It takes the logs of one
// directory at a time, so that a slow disk does not delay the syncs of another. A nil Deferred takes none.
func (d *Deferred) Offer(dir string, l DeferredLog) bool {
	switch {
	case d == nil:
		return false
	case !d.Filled():
		d.dir, d.logs.first = dir, l
	case dir != d.dir:
		return false
	case l != d.logs.first:
		d.logs.rest = append(d.logs.rest, l)
	}
	return true
}

// Filled reports whether there is a log to commit.
func (d *Deferred) Filled() bool { return d != nil && d.logs.first != nil }

// take empties d, which must be filled, and returns what it held.
func (d *Deferred) take() deferredLogs {
	logs := d.logs
	*d = Deferred{}
	return logs
}
