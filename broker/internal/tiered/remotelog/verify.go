package remotelog

import (
	"context"
	"iter"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// Verify looks at the objects of a replica's remote segments, for scrubbing. A leader copies a segment again if it still
// has the records. Unlike the other methods, this one waits for the store.
func (s *Service) Verify(ctx context.Context, r *replica.Partition) (findings []protocol.ScrubFinding, _ error) {
	p := s.find(r)
	if !hasRemoteOnly(r) && p.newest() < 0 {
		return nil, nil
	}
	if p == nil {
		return nil, segments.ErrLoading
	}
	if _, outage := s.config.Store.Outage(); outage != nil {
		return nil, outage
	}
	set, err := p.journal.Load(ctx)
	if err != nil {
		return nil, err
	}
	var names []layout.Name
	for segment := range p.served(set) {
		names = append(names, p.id.Name(segment))
	}
	faults, err := layout.Verify(ctx, s.config.Store, names)
	if len(faults) == 0 {
		return nil, err
	}
	if set, err = p.journal.Load(ctx); err != nil { // segments may have expired meanwhile
		return nil, err
	}
	byID := map[[16]byte]*layout.Fault{}
	for _, f := range faults {
		byID[f.Segment.ID] = f
	}
	for segment := range p.served(set) {
		if f := byID[segment.ID]; f != nil && !r.Topic.Deleted() {
			findings = append(findings, p.repair(ctx, segment, f))
		}
	}
	return findings, nil
}

// served yields the segments from which consumers may read.
func (p *partition) served(set *segments.Set) iter.Seq[segments.Segment] {
	return segments.View{Set: set, Lineage: p.lineage()}.From(p.replica.Log.StartOffset())
}

func (p *partition) repair(ctx context.Context, segment segments.Segment, fault *layout.Fault) protocol.ScrubFinding {
	state, fix := fault.Describe()
	f := protocol.ScrubFinding{
		Topic: p.id.Topic, Partition: p.id.Index, File: fault.Key, Bytes: int64(segment.Size), Remote: true,
		FirstOffset: segment.Start, LastOffset: segment.End, Error: "an object in the remote store is " + state,
	}
	if p.session != nil && !segment.Clipped && p.session.CopyAgain(ctx, segment, fault.Err) {
		f.Repaired, f.Source = true, new(p.service.config.NodeID)
		return f
	}
	f.Reason = "this broker cannot copy those records again"
	topic := advice.Operand(p.id.Topic)
	f.Fix = f.Advice.Addf("%s, and run %s; or give up all records up to there with %s",
		fix, advice.Command("cluster scrub", topic),
		advice.Command("topic trim", topic, "-p", p.id.Index, "--before", segment.End+1))
	return f
}
