package sharefetch

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/wire"
)

func (h *Handler) handleAcknowledge(ctx context.Context, req api.Request) wire.Reply {
	body := req.Body.(*kmsg.ShareAcknowledgeRequest)
	key, err := h.admit(req, body.GroupID, body.MemberID)
	if err != nil {
		return refusal(req, err)
	}
	var acks []partitionAcks
	for _, t := range body.Topics {
		if err := checkCount(len(acks) + len(t.Partitions)); err != nil {
			return refusal(req, err)
		}
		for _, p := range t.Partitions {
			acks = append(acks, acksOf(t.TopicID, p.Partition, p.AcknowledgementBatches))
		}
	}
	turn, err := h.sessions.Continue(key, body.ShareSessionEpoch, nil, nil)
	if err != nil {
		return refusal(req, err)
	}
	r := h.newRequest(ctx, req, sharesession.Turn{Session: turn.Session}, acks)
	r.acknowledge(body.IsRenewAck)
	if body.ShareSessionEpoch == sharesession.FinalEpoch {
		h.sessions.Close(turn.Session)
	}
	reply := api.Await(r)
	reply.Pipeline = reply.Pending != nil // which also makes a broker that stops wait for the response
	return reply
}

// partitionAcks are the acknowledgements of a request for one partition.
type partitionAcks struct {
	sharesession.Partition
	acks []sharepartition.Acknowledgement
}

// acknowledgementBatch is the same structure in both requests.
type acknowledgementBatch interface {
	kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch |
		kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
}

func acksOf[B acknowledgementBatch](topicID [16]byte, index int32, batches []B) partitionAcks {
	acks := make([]sharepartition.Acknowledgement, len(batches))
	for i := range batches {
		b := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(batches[i])
		acks[i] = sharepartition.Acknowledgement{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes}
	}
	return partitionAcks{sharesession.Partition{TopicID: topicID, Index: index}, acks}
}

// acknowledge starts the acknowledgements of the request.
func (r *request) acknowledge(isRenewAck bool) {
	for i := range r.partitions {
		p := &r.partitions[i]
		if !p.acknowledging {
			continue
		}
		p.ackErr = cmp.Or(sharepartition.CheckAcknowledgements(p.acks, isRenewAck), p.unusable)
		if p.ackErr != nil || len(p.acks) == 0 {
			continue
		}
		if s := r.handler.loaded.get(r.turn.Group, p.Partition); s != nil {
			s.acknowledge(p)
		} else {
			p.ackErr = kafkaerr.New(kerr.UnknownTopicOrPartition,
				"The group has acquired no records of this partition from this broker. Fetch again.")
		}
	}
}

// acknowledge gives the acknowledgements of p to the machine.
func (s *sharePartition) acknowledge(p *partitionRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.ackErr = s.refresh(); p.ackErr != nil {
		return
	}
	if s.machine == nil {
		p.ackErr = kafkaerr.New(kerr.InvalidRecordState,
			"The share partition is being loaded, so none of its records is acquired. Fetch again.")
		return
	}
	s.lastUsed = s.handler.clock()
	p.ackCounts = countAcknowledged(p.acks, s.machine.StartOffset())
	p.request.unanswered.Add(1)
	s.apply(s.machine.Acknowledge(s.lastUsed, p, p.request.turn.Member, p.acks))
	s.settle()
}

// acknowledged takes the outcome of the acknowledgements of p. It may be called from any goroutine, also after the
// request was cancelled.
func (p *partitionRequest) acknowledged(err error) {
	r := p.request
	if p.ackErr = err; err == nil {
		r.handler.counters.addAcknowledged(p.ackCounts)
	}
	// A request that still waits for records has no use for the news.
	if r.unanswered.Add(-1) == 0 && r.onlyAcks.Load() {
		r.wake()
	}
}
