package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// A leader follows the source's log start even past its own end, where it has no record left to compare. That is right
// for a copy that has fallen behind. For a topic that is adopted or has failed, it might delete the only copy.

// extent is the offsets that a local leader has.
type extent struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// extents is indexed by topic and partition.
type extents map[string]map[int32]extent

func (m *Manager) extents(_ context.Context, names []string) (extents, error) {
	found := extents{}
	for _, name := range api.Distinct(names) {
		t := m.Catalog.ByName(name)
		if t == nil {
			continue
		}
		found[name] = map[int32]extent{}
		for _, p := range t.Partitions() {
			if p.Log != nil && p.Leadership().IsLeader {
				found[name][p.Index] = extent{p.Log.StartOffset(), p.Log.EndOffset()}
			}
		}
	}
	return found, nil
}

// withoutOverlap returns a reason for each of the topics that has records which cannot be compared with the source.
// histories are those of topics that are about to be adopted.
func (m *Manager) withoutOverlap(
	ctx context.Context, source *remote.Client, names []string, histories map[string]link.History,
) (map[string]string, error) {
	listing, err := source.Topics(ctx, names)
	if err != nil {
		return nil, err
	}
	starts, sourceErr := source.Starts(ctx, listing)
	replies, err := askAll(ctx, m.Self(), extentsQuestion, names, m.extents)
	reasons := map[string]string{}
	for _, name := range names {
		local := map[int32]extent{}
		for _, r := range replies {
			maps.Copy(local, r.Value[name])
		}
		if t := m.Catalog.ByName(name); t == nil || len(local) < len(t.Partitions()) {
			reasons[name] = "a partition has no leader here; try again"
		}
		forks := m.unguardedForks(name, histories[name])
		for n, e := range local {
			switch {
			case e.Start == e.End:
			case n < 0 || int(n) >= len(starts[name]) || starts[name][n] < 0:
				reasons[name] = fmt.Sprintf("the source does not serve partition %d", n)
			case starts[name][n] >= e.End:
				reasons[name] = fmt.Sprintf("partition %d ends at %d here and starts at %d at the source, so all its records "+
					"would be deleted unchecked; delete the topic to copy it anew", n, e.End, starts[name][n])
			case int(n) < len(forks) && !forks[n].Marked && e.End > forks[n].Offset:
				reasons[name] = fmt.Sprintf("partition %d has records from offset %d on that the source never copied; save "+
					"them elsewhere, and delete the topic to copy it anew", n, forks[n].Offset)
			}
		}
	}
	return reasons, cmp.Or(sourceErr, err)
}

// unguardedForks returns the source's forks of a compacted topic. Unless a marker stays there, compaction can remove
// every record by which the leaders would see that the logs differ above them.
func (m *Manager) unguardedForks(name string, there link.History) log.Forks {
	if t := m.Catalog.ByName(name); t == nil || !t.Config().CleanupPolicy.Compact {
		return nil
	}
	return log.ParseForks(there.Forks)
}

// resumable leaves out the failed topics that must stay so, and says why.
func (w *worker) resumable(ctx context.Context, topics []topic) (_ []topic, kept []string) {
	failed := namesOf(inState(topics, mirrorapi.Failed))
	if len(failed) == 0 {
		return topics, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	var reasons map[string]string
	source, err := w.source(ctx)
	if err == nil {
		reasons, err = w.manager.withoutOverlap(ctx, source, failed, nil)
	}
	topics = slices.DeleteFunc(topics, func(t topic) bool {
		why := reasons[t.name]
		if err != nil && t.State == mirrorapi.Failed {
			why = err.Error()
			if errors.Is(err, remote.ErrOtherCluster) {
				why += "; " + link.OtherClusterAdvice
			}
		}
		if why != "" {
			kept = append(kept, "topic "+t.name+" stays failed: "+why)
		}
		return why != ""
	})
	return topics, firstFew(kept)
}
