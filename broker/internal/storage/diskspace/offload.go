package diskspace

import "context"

// offload deletes the oldest local segments that the remote store has too, until the needed bytes are free. That loses
// nothing, so it begins well before the watermarks that stop writes or delete records. It reports whether more can
// go in a moment.
func (d *disk) offload(ctx context.Context, needed int64) (more bool) {
	manager := d.guard.Maintenance
	var all []candidate
	for _, p := range d.partitions() {
		more = more || manager.Confirming(p)
		segments, _ := manager.Copied(ctx, p) // retention reports a log that cannot be read
		all = appendCandidates(all, p, segments)
	}
	for p, below := range chooseOldest(all, needed) {
		manager.DeleteCopied(p, below)
		more = more || manager.Confirming(p)
	}
	if len(all) == 0 && !more && d.stopped.Load() != nil {
		for _, p := range d.partitions() {
			manager.RollForCopy(ctx, p)
		}
	}
	return more
}
