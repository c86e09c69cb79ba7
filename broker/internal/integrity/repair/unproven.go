package repair

import (
	"slices"

	"gregor/log/logdir"
)

// Without a manifest, a log can only suspect that it lacks something. That is no reason to stop a partition.

// keepIfNeeded leaves a replica in service whose gaps may be those of compaction, unless enough other members of the
// ISR are running. Health names the gaps meanwhile.
func (r *Repairer) keepIfNeeded(one *local, registered []int32) {
	if one.faulty == nil || !one.faulty.suspected {
		return
	}
	dir, found := r.config.Dirs.Get(one.id)
	p := r.find(one.id.Topic, one.id.Partition)
	if !found || p == nil {
		return
	}
	others := slices.DeleteFunc(slices.Clone(one.state.ISR), func(id int32) bool {
		return id == r.nodeID || !slices.Contains(registered, id)
	})
	if len(others) < p.MinISR() {
		one.faulty, one.evidence = nil, r.runs.of(one.id)
		one.logEpoch, _ = dir.Log().LatestEpoch()
	}
}

// startUnproven is [log.Log.StartUnproven] for a partition that may have no log.
func (r *Repairer) startUnproven(id logdir.TopicPartition) (unproven bool, lacking error) {
	if dir, found := r.config.Dirs.Get(id); found && dir.Log() != nil && !dir.Log().NeedsRebuild() {
		return dir.Log().StartUnproven()
	}
	return false, nil
}

// watchStarts has checkStarts look at the replicas whose log starts are unproven.
func (r *Repairer) watchStarts(replicas []local) {
	for _, one := range replicas {
		if unproven, _ := r.startUnproven(one.id); unproven {
			r.unproven = append(r.unproven, one.id)
		}
	}
}

// checkStarts acts on the comparisons that fetches have made: it stores the proven log starts, and has the replicas
// rebuilt that lack their oldest records.
func (r *Repairer) checkStarts() error {
	before := len(r.unproven)
	r.unproven = slices.DeleteFunc(r.unproven, func(id logdir.TopicPartition) bool {
		unproven, lacking := r.startUnproven(id)
		if p := r.find(id.Topic, id.Partition); lacking != nil && p != nil && r.suspended[id] == nil {
			r.Rebuild(p, lacking)
		}
		return !unproven
	})
	if len(r.unproven) == before {
		return nil
	}
	return r.config.Dirs.CheckpointStarts()
}
