package plan

import (
	"slices"
	"testing"

	"gregor/broker/internal/tiered/segments"
	"gregor/log"
	"gregor/log/batch"
)

// example has segments of 10 offsets and 100 bytes, each dated at its first offset. The offsets below 40 are copied,
// and those from 20 to 69 are local.
func example() State {
	var p segments.Partition
	table := segments.NewTable(p)
	s := State{Local: Local{LocalStart: 20, Stable: 70, Copy: true, LagBytes: -1, Retention: Forever(), Now: 100}}
	s.Lineage = segments.Lineage{Epochs: []log.EpochStart{{}}, End: 70}
	for base := int64(0); base < 70; base += 10 {
		if base < 40 {
			remote := segments.Segment{ID: [16]byte{1, byte(base)}, Start: base, End: base + 9, Size: 100, MaxTimestamp: base}
			table.Apply(p.Started(remote), 1)
			table.Apply(p.Update(remote, segments.CopyFinished), 2)
		}
		if base >= 20 {
			s.Segments = append(s.Segments, log.SegmentForecast{Base: base, Next: base + 10, Bytes: 100, NewestMs: base})
		}
	}
	s.Remote = table.Set()
	return s
}

func TestBacklog(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*State)
		dueBelow int64
		ready    bool
	}{
		"at once":           {func(*State) {}, 60, true},
		"copying is off":    {func(s *State) { s.Copy = false }, 40, false},
		"open transaction":  {func(s *State) { s.Stable = 49 }, 60, false},
		"too young":         {func(s *State) { s.LagMs = 61 }, 40, false},
		"old enough":        {func(s *State) { s.LagMs = 60 }, 50, true},
		"from the future":   {func(s *State) { s.LagMs, s.Now = 60, 0 }, 60, true},
		"enough newer data": {func(s *State) { s.LagMs, s.LagBytes = -1, 200 }, 50, true},
		"too little":        {func(s *State) { s.LagMs, s.LagBytes = -1, 201 }, 40, false},
	} {
		s := example()
		c.change(&s)
		if got, want := s.Backlog(), (Backlog{40, 2, 200, c.dueBelow, c.ready}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestRetention(t *testing.T) {
	for limits, want := range map[Retention]int64{
		Forever():                      0,
		{Ms: -1, Bytes: 601}:           0, // what is in both tiers counts once
		{Ms: -1, Bytes: 600}:           10,
		{Ms: -1, Bytes: 0}:             40,
		{Ms: 80, Bytes: -1, AsOf: 100}: 20,
		{Ms: 0, Bytes: -1}:             0, // the cluster's time is not known
		{Ms: -1, Bytes: 300, AsOf: 45, Scheduled: true}: 20,
	} {
		s := example()
		if s.Retention = limits; s.RetainedStart() != want {
			t.Errorf("%+v: the log starts at %d, want %d", limits, s.RetainedStart(), want)
		}
	}
}

func TestElectionOfAnEmptyReplicaDeletesNothingEarly(t *testing.T) {
	s := example()
	s.LocalStart, s.Lineage.Epochs[0].Epoch, s.Remote.LogStart = 0, 1, 5
	if start, obsolete := s.InheritedStart(1), s.Obsolete([16]byte{}, s.Diverged(), 10); start > 0 || len(obsolete) > 0 {
		t.Errorf("the log starts at %d, and %d segments go", start, len(obsolete))
	}
	s.Retention = Retention{Ms: 80, Bytes: -1, AsOf: 100}
	if obsolete := s.Obsolete([16]byte{}, s.Diverged(), 10); len(obsolete) != 2 {
		t.Errorf("%d expired segments go, want 2", len(obsolete))
	}
}

func TestRetentionStopsAtGaps(t *testing.T) {
	s := example()
	if gaps := s.Gaps(); gaps != nil {
		t.Errorf("%v are missing", gaps)
	}
	s.Remote.Finished, s.LocalStart, s.Retention.Bytes = s.Remote.Finished[1:], 50, 0
	if got, want := s.Gaps(), []Gap{{0, 10}, {40, 50}}; !slices.Equal(got, want) {
		t.Errorf("%v are missing, want %v", got, want)
	}
	if start := s.RetainedStart(); start != 0 {
		t.Errorf("the log starts at %d", start)
	}
}

func TestUnfinishedCopyStaysIfItIsTheOnlyOne(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*State)
		stays  bool
	}{
		"local":           {func(*State) {}, false},
		"partly local":    {func(s *State) { s.LocalStart = 41 }, true},
		"lost locally":    {func(s *State) { s.Losses = []log.Loss{{From: 45, To: 50}} }, true},
		"copied again":    {func(s *State) { s.LocalStart, s.Remote.Unfinished[0].End = 50, 39 }, false},
		"below the start": {func(s *State) { s.LocalStart, s.Start = 60, 50 }, false},
		"deleted topic":   {func(s *State) { s.LocalStart, s.Remote.Deleted = 50, true }, false},
	} {
		s := example()
		s.Remote.Unfinished = []segments.Segment{{ID: [16]byte{2}, Start: 30, End: 49}}
		c.change(&s)
		if goes := slices.Contains(s.Obsolete([16]byte{}, nil, 10), s.Remote.Unfinished[0]); goes == c.stays {
			t.Errorf("%s: deleted is %t", name, goes)
		}
	}
}

func TestSkippedOffsetsExpireWithTheNextSegment(t *testing.T) {
	const next = 10 + 1<<20
	s := example()
	s.Remote = &segments.Set{Finished: slices.Clone(s.Remote.Finished[:3])}
	skip, last := &s.Remote.Finished[1], &s.Remote.Finished[2]
	skip.End, skip.Size = next-1, batch.HeaderSize
	last.Start, last.End = next, next+9
	s.Stable, s.Lineage.End, s.LocalStart = next+10, next+10, next+10
	for asOf, want := range map[int64]int64{15: 10, 25: next + 10} {
		if s.Retention = (Retention{Bytes: -1, AsOf: asOf}); s.RetainedStart() != want {
			t.Errorf("at %d, the log starts at %d, want %d", asOf, s.RetainedStart(), want)
		}
	}
}
