package activecontroller

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/log/logdir"
)

// Before a partition without a leader gets one of several candidates, the controller asks them where their logs end.
// The partition stays without a leader meanwhile, and returns to the backlog with each response.

const (
	// responseWait bounds the wait for a candidate that is registered but does not respond.
	responseWait = 5 * time.Second
	// memberWait is how long an election waits for the other members of the ISR and ELR to register, as they do when a
	// cluster starts. lastLeaderWait applies if only the ELR is there: the last leader may have records that it has
	// acknowledged with acks=1, which an election without it loses.
	memberWait, lastLeaderWait = 2 * time.Second, 5 * time.Second
	// secondLogWait is how long a replica that has crashed waits for another log to be compared with.
	secondLogWait = 10 * time.Second
	// reconnectDelay separates the attempts at one request, and compareAgainDelay comparisons that elect nobody.
	reconnectDelay, compareAgainDelay = 100 * time.Millisecond, time.Second
)

// comparison is what is known about the logs of a partition without a leader.
type comparison struct {
	topicID     [16]byte
	leaderEpoch int32 // of the inquiries
	began       time.Time
	repeatAt    time.Time // zero unless the inquiries have elected nobody
	wakeAt      time.Time
	inquiries   map[int32]*inquiry // by broker
}

// inquiry is the question to one registration of a broker about one partition.
type inquiry struct {
	partition   logdir.TopicPartition
	brokerEpoch int64
	done        bool
	end         *election.LogEnd // nil if the broker has not described its log
}

// failover is election.Failover with the logs that it needs. It elects no leader for a partition until it has them.
func (t *term) failover(d *decision, c election.Conditions) (controller.Partition, string) {
	id := logdir.TopicPartition{Topic: d.Topic.Name, Partition: d.Number}
	if d.before.Leader != election.NoLeader {
		delete(t.comparisons, id) // it may be left from a vacancy that an operator has ended
	}
	c.Comparing = true
	held, reason := election.Failover(d.Next, c)
	if held.Leader != election.NoLeader {
		delete(t.comparisons, id)
		return held, reason
	}
	known := t.comparisonOf(id, d.Topic.ID, held.LeaderEpoch)
	now := time.Now()
	c.Overdue = now.Sub(known.began) >= secondLogWait
	postponed := t.postponesUnclean(held, c, known)
	c.Unclean = c.Unclean && !postponed
	needs := election.Compare(held, c)
	c.Logs, c.Comparing = t.inquire(id, known, needs.Ask)
	if t.awaitsAbsent(id, known, needs) || c.Comparing {
		return held, reason
	}
	next, reason := election.Failover(d.Next, c)
	switch {
	case next.Leader != election.NoLeader:
		// The comparison ends when the election is stored. A write that fails must not start its waits again.
	case needs.Ask == nil && !postponed:
		delete(t.comparisons, id)
	case known.repeatAt.IsZero():
		// No event says that a log has changed, or that a broker has given up its start.
		known.repeatAt = now.Add(compareAgainDelay)
		t.revisitAfter(compareAgainDelay, id)
	}
	return next, reason
}

// comparisonOf returns a partition's comparison without outdated responses. A new leader epoch does not restart its
// waits, or a member that keeps crashing would put the election off for ever.
func (t *term) comparisonOf(id logdir.TopicPartition, topicID [16]byte, leaderEpoch int32) *comparison {
	c := t.comparisons[id]
	if c == nil || c.topicID != topicID {
		c = &comparison{topicID: topicID, began: time.Now(), inquiries: map[int32]*inquiry{}}
		t.comparisons[id] = c
	}
	if c.leaderEpoch != leaderEpoch || !c.repeatAt.IsZero() && time.Until(c.repeatAt) <= 0 {
		clear(c.inquiries)
		c.leaderEpoch, c.repeatAt = leaderEpoch, time.Time{}
	}
	return c
}

// logs returns the responses so far.
func (c *comparison) logs() map[int32]election.LogEnd {
	logs := make(map[int32]election.LogEnd)
	for broker, q := range c.inquiries {
		if q.end != nil {
			logs[broker] = *q.end
		}
	}
	return logs
}

// inquire returns the logs that the brokers have described, and whether a response is still due. It queues the
// questions that have not been asked.
func (t *term) inquire(
	id logdir.TopicPartition, c *comparison, brokers []int32,
) (logs map[int32]election.LogEnd, waiting bool) {
	live := t.live.Load()
	logs = make(map[int32]election.LogEnd)
	for _, broker := range brokers {
		q := c.inquiries[broker]
		if i, ok := live.Find(broker); ok && (q == nil || q.brokerEpoch != live.Brokers[i].Epoch) {
			q = &inquiry{partition: id, brokerEpoch: live.Brokers[i].Epoch}
			c.inquiries[broker], t.unsent[broker] = q, append(t.unsent[broker], q)
		}
		if q != nil && q.end != nil {
			logs[broker] = *q.end
		}
		waiting = waiting || q != nil && !q.done
	}
	return logs, waiting
}

// awaitsAbsent reports whether the election still waits for brokers to register.
func (t *term) awaitsAbsent(id logdir.TopicPartition, c *comparison, needs election.Comparison) bool {
	until := c.began.Add(memberWait)
	if needs.WithoutISR {
		until = c.began.Add(lastLeaderWait)
	}
	if needs.Alone {
		until = c.began.Add(secondLogWait)
	}
	if needs.Absent == nil || !time.Now().Before(until) {
		return false
	}
	if !c.wakeAt.Equal(until) {
		c.wakeAt = until
		t.revisitAfter(time.Until(until), id)
	}
	return true
}

func (t *term) revisitAfter(delay time.Duration, id logdir.TopicPartition) {
	time.AfterFunc(delay, func() {
		if t.ctx.Err() == nil {
			t.post(func() { t.revisit(id) })
		}
	})
}

func (t *term) revisit(id logdir.TopicPartition) {
	if t.catalog.ByName(id.Topic) == nil || t.topics.Deleting(id.Topic) {
		delete(t.comparisons, id)
	}
	t.addToBacklog(id.Topic)
}

// sendInquiries sends the queued questions, in one request for each broker.
func (t *term) sendInquiries() {
	for broker, inquiries := range t.unsent {
		partitions := make([]logdir.TopicPartition, len(inquiries))
		for i, q := range inquiries {
			partitions[i] = q.partition
		}
		t.running.Go(func() {
			ends := t.askForLogs(t.ctx, broker, partitions)
			t.post(func() {
				for _, q := range inquiries {
					if end, ok := ends[q.partition]; ok {
						q.end = &end
					}
					q.done = true
					t.revisit(q.partition)
				}
			})
		})
	}
	clear(t.unsent)
}

// askForLogs returns what a broker says within responseWait. One that has just registered may not be reachable at once.
func (t *term) askForLogs(ctx context.Context, broker int32, partitions []logdir.TopicPartition) logend.Ends {
	if broker == t.nodeID {
		return logend.Local(t.catalog, partitions)
	}
	ctx, cancel := context.WithTimeout(ctx, responseWait)
	defer cancel()
	for {
		ends, err := logend.Remote(ctx, t.peers, broker, partitions)
		if err == nil {
			return ends
		}
		select {
		case <-time.After(reconnectDelay):
			if t.live.Load().IsLive(broker) {
				continue
			}
		case <-ctx.Done():
		}
		if t.ctx.Err() == nil {
			t.logger.Warn("broker does not say where its logs end, so elections prefer other replicas",
				"broker", broker, "partitions", len(partitions), "error", err)
		}
		return nil
	}
}

// gatherLogs asks the healthy replicas of those partitions that have no leader, and waits for them. It is for
// goroutines other than the event goroutine.
func (t *term) gatherLogs(
	ctx context.Context, partitions []logdir.TopicPartition,
) map[logdir.TopicPartition]map[int32]election.LogEnd {
	statuses := t.statuses()
	var brokers []int32
	asked := map[int32][]logdir.TopicPartition{}
	for _, id := range partitions {
		p, _ := t.lookUp(id, statuses)
		if statuses[p.state.Leader] != election.Offline {
			continue
		}
		for _, broker := range p.state.Replicas {
			if statuses[broker] != election.Healthy {
				continue
			}
			if asked[broker] = append(asked[broker], id); !slices.Contains(brokers, broker) {
				brokers = append(brokers, broker)
			}
		}
	}
	responses := make([]logend.Ends, len(brokers))
	_ = controller.InParallel(len(brokers), func(i int) error {
		responses[i] = t.askForLogs(ctx, brokers[i], asked[brokers[i]])
		return nil
	})
	logs := map[logdir.TopicPartition]map[int32]election.LogEnd{}
	for i, ends := range responses {
		for id, end := range ends {
			if logs[id] == nil {
				logs[id] = map[int32]election.LogEnd{}
			}
			logs[id][brokers[i]] = end
		}
	}
	return logs
}
