package replica

import "gregor/log"

// WatchCommitWithRace is WatchCommit with an event that happens right after the check.
func (p *Partition) WatchCommitWithRace(w log.Waiter, a log.Appended, event func()) (bool, error) {
	return watch(p, w, a.LastOffset+1, func(p *Partition, a log.Appended) (bool, error) {
		defer event()
		return p.Committed(a)
	}, a)
}
