package readertest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// rackReader is a consumer with a rack. It goes where the preferred read replica points, and is as stubborn as
// franz-go: after a retriable error it stays with a follower for as long as the leader is the same.
type rackReader struct {
	*fetcher
	rack string
}

func (r *rackReader) run() {
	defer r.close()
	for r.pause(r.options.Pace / 4) {
		if r.refresh(pick(r.random, r.options.Servers()...), false) == nil {
			r.read(pick(r.random, partitions()...))
		}
	}
}

// read follows one partition until it has had some responses without an error, the leader changes or a node is away.
func (r *rackReader) read(p partition) {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.IsolationLevel = pick[int16](r.random, 11, 12, 17), pick[int8](r.random, 0, 1)
	req.Rack, req.SessionEpoch, req.MinBytes = r.rack, -1, 1
	req.MaxWaitMillis = int32(r.options.Pace.Milliseconds())
	sendsEpoch := r.oneIn(2) // librdkafka 2.0, aiokafka and KafkaJS send none
	_, described := r.describe(p)
	leader := described.Leader
	node := leader
	r.seek(p, req.IsolationLevel)
	for served := 0; served < fetchesPerHabit && r.pause(r.options.Pace/4); {
		got, ok := r.fetchFrom(node, req, p, sendsEpoch)
		switch {
		case !ok:
			return
		case got.PreferredReadReplica >= 0:
			node = got.PreferredReadReplica
		case got.ErrorCode == 0:
			served++
			r.advance(p, got)
			if node != leader && got.LogStartOffset > 0 && r.oneIn(4) {
				r.positions[p].offset = got.LogStartOffset - 1 // as if retention had overtaken a slow application
			}
		case got.ErrorCode == kerr.OffsetOutOfRange.Code && node != leader:
			node = leader
		case got.ErrorCode == kerr.OffsetOutOfRange.Code:
			r.seek(p, req.IsolationLevel)
		case node == leader || !r.stillLeads(leader, p):
			return
		}
	}
}

// fetchFrom sends req for one partition, and reports whether the node has answered for it.
func (r *rackReader) fetchFrom(
	node int32, req *kmsg.FetchRequest, p partition, sendsEpoch bool,
) (got kmsg.FetchResponseTopicPartition, ok bool) {
	address := r.addressOf(node)
	if address == "" {
		return got, false
	}
	req.Topics = r.topicsToFetch(&habit{partitionBytes: 1 << 20}, []partition{p})
	if !sendsEpoch {
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = -1
	}
	resp, err := ask[*kmsg.FetchResponse](r.client, address, req, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return got, false
	}
	return resp.Topics[0].Partitions[0], true
}

// stillLeads refreshes the layout, and reports whether it shows the same leader.
func (r *rackReader) stillLeads(leader int32, p partition) bool {
	if r.refresh(pick(r.random, r.options.Servers()...), false) != nil {
		return false
	}
	_, described := r.describe(p)
	return described.Leader == leader
}
