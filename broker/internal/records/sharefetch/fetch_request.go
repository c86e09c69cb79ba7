package sharefetch

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/wire"
)

func (h *Handler) handleFetch(ctx context.Context, req api.Request) wire.Reply {
	body := req.Body.(*kmsg.ShareFetchRequest)
	deadline := time.Now().Add(time.Duration(max(body.MaxWaitMillis, 0)) * time.Millisecond)
	turn, acks, err := h.beginFetch(ctx, req, body)
	if errors.Is(err, kerr.ShareSessionLimitReached) {
		// Clients try again at once.
		return api.Await(&delayed{reply: refusal(req, err), until: deadline, done: ctx.Done()})
	}
	if err != nil {
		return refusal(req, err)
	}
	if body.MaxRecords <= 0 || body.MaxBytes == 0 { // as in a renewal
		turn = sharesession.Turn{Session: turn.Session}
	}
	r := h.newRequest(ctx, req, turn, acks)
	r.acknowledge(body.IsRenewAck)
	if body.ShareSessionEpoch == sharesession.FinalEpoch {
		h.sessions.Close(turn.Session)
	}
	if r.fetching = len(turn.Partitions) > 0; r.fetching {
		r.deadline, r.limits = deadline, h.limitsOf(req, turn.Group, body)
		r.first = int(body.ShareSessionEpoch) % len(r.partitions) // so that a busy partition cannot starve the others
		for i := range r.partitions {
			if p := &r.partitions[i]; p.inSession {
				p.fetchErr = p.unusable
			}
		}
	}
	return api.Await(r)
}

// beginFetch checks a request as a whole, and admits it to its session.
func (h *Handler) beginFetch(
	ctx context.Context, req api.Request, body *kmsg.ShareFetchRequest,
) (turn sharesession.Turn, acks []partitionAcks, err error) {
	key, err := h.admit(req, body.GroupID, body.MemberID)
	if err != nil {
		return turn, nil, err
	}
	if err := checkFetch(body); err != nil {
		return turn, nil, err
	}
	var add, forget []sharesession.Partition
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			add = append(add, sharesession.Partition{TopicID: t.TopicID, Index: p.Partition})
			if len(p.AcknowledgementBatches) > 0 {
				acks = append(acks, acksOf(t.TopicID, p.Partition, p.AcknowledgementBatches))
			}
		}
	}
	for _, t := range body.ForgottenTopicsData {
		for _, index := range t.Partitions {
			forget = append(forget, sharesession.Partition{TopicID: t.TopicID, Index: index})
		}
	}
	switch {
	case body.ShareSessionEpoch != sharesession.InitialEpoch:
		turn, err = h.sessions.Continue(key, body.ShareSessionEpoch, add, forget)
	case len(acks) > 0:
		err = kafkaerr.New(kerr.InvalidRequest, "A request that opens a share session cannot acknowledge records.")
	default:
		turn, err = h.sessions.Open(ctx, key, add)
	}
	return turn, acks, err
}

func checkFetch(body *kmsg.ShareFetchRequest) error {
	if body.IsRenewAck && (body.MaxBytes != 0 || body.MinBytes != 0 || body.MaxRecords != 0 || body.MaxWaitMillis != 0) {
		return kafkaerr.New(kerr.InvalidRequest,
			"A request with IsRenewAck fetches nothing. Set MaxBytes, MinBytes, MaxRecords and MaxWaitMs to 0.")
	}
	if mode := body.ShareAcquireMode; mode != batchOptimized && mode != recordLimit {
		return kafkaerr.New(kerr.InvalidRequest, "The acquire mode is %d. Use 0 (batches) or 1 (record limit).", mode)
	}
	var named, forgotten int
	for _, t := range body.Topics {
		named += len(t.Partitions)
	}
	for _, t := range body.ForgottenTopicsData {
		forgotten += len(t.Partitions)
	}
	return checkCount(max(named, forgotten))
}

// delayed is a reply that is held back.
type delayed struct {
	reply wire.Reply
	until time.Time
	done  <-chan struct{}
}

// Poll implements wire.Pending.
func (d *delayed) Poll(now time.Time) (wire.Reply, bool) {
	select {
	case <-d.done:
		return d.reply, true
	default:
		return d.reply, !now.Before(d.until)
	}
}

// Deadline implements wire.Pending.
func (d *delayed) Deadline() time.Time { return d.until }

// Cancel implements wire.Pending.
func (d *delayed) Cancel() {}
