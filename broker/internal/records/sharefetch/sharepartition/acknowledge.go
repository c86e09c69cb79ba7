package sharepartition

import (
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
)

// CheckAcknowledgements returns INVALID_REQUEST unless the acknowledgements are well formed. Renewals are allowed only
// in a request that has IsRenewAck set.
func CheckAcknowledgements(acks []Acknowledgement, isRenewAck bool) error {
	for i, a := range acks {
		switch {
		case a.First < 0:
			return kafkaerr.New(kerr.InvalidRequest, "The first offset %d of an acknowledgement is negative.", a.First)
		case a.First > a.Last:
			return kafkaerr.New(kerr.InvalidRequest,
				"The first offset %d of an acknowledgement is after its last offset %d.", a.First, a.Last)
		case i > 0 && a.First <= acks[i-1].Last:
			return kafkaerr.New(kerr.InvalidRequest,
				"An acknowledgement from offset %d follows one up to offset %d. They must ascend and not overlap.",
				a.First, acks[i-1].Last)
		case len(a.Types) == 0 || len(a.Types) > 1 && int64(len(a.Types)-1) != a.Last-a.First:
			return kafkaerr.New(kerr.InvalidRequest,
				"The acknowledgement of offsets %d to %d has %d types. Send one type, or one for each offset.",
				a.First, a.Last, len(a.Types))
		}
		for _, t := range a.Types {
			if t < Gap || t > Renew {
				return kafkaerr.New(kerr.InvalidRequest, "The acknowledgement type %d is not one of 0 to 4.", t)
			}
			if t == Renew && !isRenewAck {
				return kafkaerr.New(kerr.InvalidRequest, "A renewal needs a request with IsRenewAck set.")
			}
		}
	}
	return nil
}

// Acknowledge applies all of a member's acknowledgements or none. The waiter is answered at once if they are refused
// or change nothing that is stored, and otherwise by Written. Offsets below the start offset are ignored.
func (p *Partition) Acknowledge(now time.Duration, w Waiter, member string, acks []Acknowledgement) Effects {
	err := CheckAcknowledgements(acks, true)
	from := max(p.floor, p.StartOffset())
	for i := 0; err == nil && i < len(acks); i++ {
		err = p.checkHeld(member, acks[i], from)
	}
	if err != nil {
		return Effects{Reply: Reply{w, err}}
	}

	p.cuts = p.cuts[:0]
	for r := range runs(acks, from) {
		p.cuts = append(p.cuts, r.first, r.last+1)
	}
	p.spans.split(p.cuts...)

	var batches []sharestate.Batch
	for r := range runs(acks, from) {
		within := p.spans.overlapping(r.first, r.last)
		for i := range within {
			switch s := &within[i]; r.ackType {
			case Gap:
				batches = p.begin(batches, s, sharestate.Archived)
			case Accept:
				batches = p.begin(batches, s, sharestate.Acknowledged)
			case Release:
				batches = p.begin(batches, s, p.afterRelease(s))
			case Reject:
				s.rejected = true
				batches = p.begin(batches, s, p.afterReject())
			case Renew:
				s.deadline = now + p.config.LockDuration
			}
		}
	}
	return p.finish(w, batches)
}

// checkHeld returns an error unless the member may acknowledge the offsets of a that are not below from.
func (p *Partition) checkHeld(member string, a Acknowledgement, from int64) error {
	switch {
	case a.Last < from:
		return nil
	case len(p.spans.list) == 0:
		return kafkaerr.New(kerr.InvalidRecordState,
			"Offsets %d to %d cannot be acknowledged, because no record of the partition is acquired.", a.First, a.Last)
	case a.Last >= p.end:
		return kafkaerr.New(kerr.InvalidRequest,
			"Offset %d cannot be acknowledged, because nothing after offset %d was acquired.", a.Last, p.end-1)
	}
	for r := range runs([]Acknowledgement{a}, from) {
		within := p.spans.overlapping(r.first, r.last)
		for i := range within {
			if reason := within[i].notHeldBy(member); reason != "" {
				return kafkaerr.New(kerr.InvalidRecordState,
					"Offset %d cannot be acknowledged, because %s.", max(r.first, within[i].first), reason)
			}
		}
		if r.ackType == Renew && !p.config.Renew {
			return kafkaerr.New(kerr.InvalidRecordState,
				"The lock of offset %d cannot be renewed. Set share.renew.acknowledge.enable=true on the group.",
				r.first)
		}
	}
	return nil
}

// notHeldBy returns why the member cannot acknowledge the record, or "" if it can.
func (s *status) notHeldBy(member string) string {
	switch {
	case s.state != sharestate.Acquired || s.owner == "":
		return "it is not acquired. It was acknowledged before, or its lock has expired (share.record.lock.duration.ms)"
	case s.owner != member:
		return "another member has acquired it"
	case s.write != 0:
		return "an earlier acknowledgement of it is being stored"
	}
	return ""
}

// run is a range of offsets with one type of acknowledgement.
type run struct {
	first, last int64
	ackType     int8
}

// runs yields the runs of well-formed acknowledgements, without the offsets below from.
func runs(acks []Acknowledgement, from int64) iter.Seq[run] {
	return func(yield func(run) bool) {
		for _, a := range acks {
			first := a.First
			for i, t := range a.Types {
				last := a.Last
				if i+1 < len(a.Types) {
					if a.Types[i+1] == t {
						continue
					}
					last = a.First + int64(i)
				}
				if last >= from && !yield(run{max(first, from), last, t}) {
					return
				}
				first = last + 1
			}
		}
	}
}
