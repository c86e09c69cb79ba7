package repair

import (
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/osfile"
)

// suspendVanished suspends a replica whose log has gone offline because its files were removed, and reports whether it
// did. Unlike a damaged log, it cannot serve the partition in any case. The caller holds the topic's lock.
func (r *Repairer) suspendVanished(p *replica.Partition) bool {
	dir, found := r.config.Dirs.Get(p.ID())
	if !found || dir.Log() == nil || !osfile.Vanished(dir.Log().Err()) || r.suspended[p.ID()] != nil {
		return false
	}
	r.suspend(&faultyReplica{id: p.ID(), topicID: p.Topic.ID, kind: unreadable, cause: dir.Log().Err()})
	return true
}
