package streamsgroup

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/core/kafkaerr"
)

const (
	// maxOffsetBytes limits the memory for the task offsets of one group. Members whose reports do not fit count as
	// having sent none, so they get their tasks without a warm-up.
	maxOffsetBytes   = 32 << 20
	offsetEntryBytes = 64
)

// offsetReport is a member's positions in the changelogs of its tasks, or their ends.
type offsetReport struct {
	sums  map[task.ID]int64
	bytes int
}

func newOffsetReport(list []kmsg.TaskOffset) (*offsetReport, error) {
	if list == nil {
		return nil, nil
	}
	r := &offsetReport{sums: make(map[task.ID]int64, len(list))}
	for _, o := range list {
		id := task.ID{Subtopology: strings.Clone(o.SubtopologyID), Partition: o.Partition}
		if _, repeated := r.sums[id]; repeated {
			return nil, kafkaerr.New(kerr.InvalidRequest,
				"Task offsets contain a duplicate entry for subtopology %.255s and partition %d.",
				id.Subtopology, id.Partition)
		}
		r.sums[id] = o.Offset
		r.bytes += offsetEntryBytes + len(id.Subtopology)
	}
	return r, nil
}

func (r *offsetReport) list() (list []kmsg.TaskOffset) {
	sums := valueOf(r).sums
	for id := range task.SetOf(slices.Collect(maps.Keys(sums))...).All() {
		list = append(list, kmsg.TaskOffset{SubtopologyID: id.Subtopology, Partition: id.Partition, Offset: sums[id]})
	}
	return list
}

func (g *Group) setOffsets(m *member, offsets, ends *offsetReport) {
	g.offsetBytes -= valueOf(m.offsets).bytes + valueOf(m.endOffsets).bytes
	m.offsets, m.endOffsets = nil, nil
	if total := g.offsetBytes + valueOf(offsets).bytes + valueOf(ends).bytes; total <= maxOffsetBytes {
		m.offsets, m.endOffsets, g.offsetBytes = offsets, ends, total
	}
}

// endsWarmup reports whether the assignor should run again because m's warm-up is over.
func (g *Group) endsWarmup(s *step, m *member) bool {
	if len(m.target.Warmup) == 0 || g.target.Epoch < g.epoch.Epoch {
		return false
	}
	settings, input := g.env.Settings(), m.assignorInput()
	// A client learns the end of a changelog only from a record that it restores, so it never reports the lag of a task
	// with an empty store. Nor need it repeat unchanged offsets to a new coordinator.
	m.unmeasured = m.target.Warmup.Filter(func(id task.ID) bool {
		_, known := input.Lag(id)
		return !known && s.Timer-max(m.warmingSince[id], m.added) > 2*settings.TaskOffsetInterval
	})
	return len(m.unmeasured) > 0 || settings.WarmupReplicas == 0 || input.HasWarmedUp(settings.assignorConfig())
}

// watchWarmups notes when each warm-up task of m's next target began.
func (m *member) watchWarmups(now time.Duration, next task.Set) {
	m.unmeasured = m.unmeasured.Intersect(next)
	maps.DeleteFunc(m.warmingSince, func(id task.ID, _ time.Duration) bool { return !next.Has(id) })
	for id := range next.Subtract(m.target.Warmup).All() {
		if m.warmingSince == nil {
			m.warmingSince = make(map[task.ID]time.Duration)
		}
		m.warmingSince[id] = now
	}
}
