package sharefetch

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// maxMemberID is the length of a UUID as text.
const maxMemberID = 36

// request is a ShareFetch or ShareAcknowledge in progress. Unless noted, only its connection's goroutine uses it.
type request struct {
	handler    *Handler
	req        api.Request // valid until the last Poll or Cancel
	wake       func()
	done       <-chan struct{} // closed when the client hangs up or the broker stops
	turn       sharesession.Turn
	partitions []partitionRequest // sorted

	fetching bool // the request is still looking for records
	waited   bool
	deadline time.Time
	limits   limits // what is left of them
	first    int    // index of the partition that is read first
	bytes    int    // of the acquired batches

	heldBack  bool          // the present attempt must acquire nothing more
	overQuota time.Duration // how long the quota needs for the acquired batches

	// unanswered counts the partitions whose acknowledgements are being written. Any goroutine may lower it.
	unanswered atomic.Int32
	// onlyAcks is set once the response waits for nothing else.
	onlyAcks atomic.Bool
}

// partitionRequest is one partition of a request: what is asked of it, and the result.
type partitionRequest struct {
	sharesession.Partition
	request   *request
	partition *replica.Partition // nil if it does not exist or may not be read
	unusable  error              // why neither a fetch nor an acknowledgement is possible

	acknowledging bool
	acks          []sharepartition.Acknowledgement
	ackCounts     acknowledgedCounts
	ackErr        error // must not be read while the request has unanswered acknowledgements

	inSession  bool
	added      bool            // to the session, by this request
	unverified bool            // the share partition has not been asked to verify its state for this session yet
	share      *sharePartition // nil before the first attempt to acquire
	waiter     waiter
	watching   bool // the log may hold the partitionRequest as a log.Waiter
	fetchErr   error
	acquired   []sharepartition.Acquired
	records    records
}

// admit returns the key of a request's session, or why the request is refused as a whole.
func (h *Handler) admit(req api.Request, group, member *string) (key sharesession.Key, err error) {
	if err := h.config.Groups.CheckShareGroups(); err != nil {
		return key, err
	}
	if group == nil || *group == "" || len(*group) > math.MaxInt16 {
		return key, kafkaerr.New(kerr.InvalidRequest, "The group id must have 1 to %d bytes.", math.MaxInt16)
	}
	if err := req.Check(api.Read, api.Group(*group)); err != nil {
		return key, err
	}
	if member == nil || *member == "" || len(*member) > maxMemberID {
		return key, kafkaerr.New(kerr.InvalidRequest, "The member id must have 1 to %d characters.", maxMemberID)
	}
	return sharesession.Key{Group: *group, Member: *member}, nil
}

// checkCount refuses a request that names more partitions than a session can have.
func checkCount(partitions int) error {
	if partitions > sharesession.MaxPartitions {
		return kafkaerr.New(kerr.InvalidRequest,
			"The request names more than %d partitions. Subscribe to fewer topics.", sharesession.MaxPartitions)
	}
	return nil
}

// newRequest returns a request for the partitions of turn and those of acks.
func (h *Handler) newRequest(
	ctx context.Context, req api.Request, turn sharesession.Turn, acks []partitionAcks,
) *request {
	r := &request{handler: h, req: req, wake: req.Wake, done: ctx.Done(), turn: turn}
	slices.SortStableFunc(acks, func(a, b partitionAcks) int { return a.Compare(b.Partition) })
	r.partitions = make([]partitionRequest, 0, max(len(turn.Partitions), len(acks)))
	for session := turn.Partitions; len(session) > 0 || len(acks) > 0; {
		r.partitions = append(r.partitions, partitionRequest{request: r})
		p := &r.partitions[len(r.partitions)-1]
		if p.inSession = len(session) > 0 && (len(acks) == 0 || session[0].Compare(acks[0].Partition) <= 0); p.inSession {
			p.Partition, session = session[0], session[1:]
			p.added = p.In(turn.Added)
		} else {
			p.Partition = acks[0].Partition
		}
		for ; len(acks) > 0 && acks[0].Partition == p.Partition; acks = acks[1:] {
			p.acknowledging, p.acks = true, append(p.acks, acks[0].acks...)
		}
		p.unverified, p.waiter.wake = p.added, r.wake
	}
	r.resolve()
	return r
}

// resolve looks the partitions up, and checks the rights on their topics.
func (r *request) resolve() {
	var topic *replica.Topic
	var err error
	for i := range r.partitions {
		p := &r.partitions[i]
		if i == 0 || p.TopicID != r.partitions[i-1].TopicID {
			// An unknown id has no name that a rule could apply to.
			if topic, err = r.handler.config.Catalog.ByID(p.TopicID), kerr.UnknownTopicID; topic != nil {
				err = r.req.CheckTopicID(api.Read, topic.Name, topic.ID)
			}
		}
		if p.unusable = err; err != nil {
			continue
		}
		if p.partition = topic.Partition(p.Index); p.partition == nil {
			p.unusable = kerr.UnknownTopicOrPartition
		} else {
			p.unusable = p.partition.CheckLeader()
		}
	}
}

// Poll implements wire.Pending.
func (r *request) Poll(now time.Time) (wire.Reply, bool) {
	if r.fetching {
		if !r.fetch(now) {
			r.waited = true
			return wire.Reply{}, false
		}
		r.stopFetching()
	}
	r.onlyAcks.Store(true)
	if r.unanswered.Load() > 0 {
		return wire.Reply{}, false
	}
	return r.reply(), true
}

// Deadline implements wire.Pending. The wait for acknowledgements is limited by the client of the share coordinator.
func (r *request) Deadline() time.Time {
	if r.fetching {
		return r.deadline
	}
	return time.Time{}
}

// Cancel implements wire.Pending. Records that were acquired are released with the session, or when their locks expire.
func (r *request) Cancel() {
	r.stopFetching()
	for i := range r.partitions {
		r.partitions[i].records.slice.Release()
	}
}
