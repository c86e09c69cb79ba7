package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// ChangesPerRequest keeps each request short: a controller writes to its metadata for each partition or topic in it.
const ChangesPerRequest = 200

// MovesInProgress asks the controller for its moves, and returns them sorted by name.
func MovesInProgress(ctx context.Context, c Cluster) ([]placement.Move, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	resp, err := request[*kmsg.ListPartitionReassignmentsResponse](ctx, c, Target{Role: Controller}, req)
	if err != nil {
		return nil, err
	}
	return placement.InProgress(resp), ResponseError(resp.ErrorCode, resp.ErrorMessage)
}

// CheckMoves refuses moves that could not finish, which takes a leader to copy from and every new replica in the ISR.
// It also refuses to go below min.insync.replicas: Kafka before 3.7 would then reject every write with acks=all, and
// later brokers would promise less than the setting.
func CheckMoves(
	ctx context.Context, c Cluster, moves []placement.Move, partitions map[placement.ID]Partition, running []int32,
) error {
	isDown := func(id int32) bool { return !slices.Contains(running, id) }
	lowered := make(map[string]int)
	for _, m := range moves {
		if p := partitions[m.ID]; isDown(p.Leader) {
			return errorf(kerr.LeaderNotAvailable, "%v has no leader to copy from; start a broker of its ISR %v, "+
				"or see gregor cluster elect --help", m.ID, p.ISR)
		}
		if i := slices.IndexFunc(m.To, isDown); i >= 0 {
			return errorf(kerr.InvalidReplicaAssignment, "the move of %v could not finish: broker %d is not running; "+
				"start it, or move the replicas to the running brokers %v", m.ID, m.To[i], running)
		}
		if len(m.To) < len(m.From) {
			lowered[m.Topic] = len(m.To) // the same for all partitions
		}
	}
	topics := slices.Sorted(maps.Keys(lowered))
	settings, err := ReadReplication(ctx, c, Target{}, topics)
	for _, topic := range topics {
		if n, least := lowered[topic], settings[topic].MinISR; least > n {
			lower := advice.Command("config set", fmt.Sprintf("%s=%d", MinISRKey, n), "--topic", topic)
			return errorf(kerr.InvalidReplicationFactor, "topic %q has %s=%d, which is more than %s; lower it first: %s",
				topic, MinISRKey, least, english.Plural(n, "replica", ""), lower)
		}
	}
	return err
}

// CheckRacks returns an error if only some brokers have a rack, so that a plan cannot tell which of them fail together.
func CheckRacks(brokers []placement.Broker) error {
	rackless := groupBy(brokers, func(b placement.Broker) string { return b.Rack })[""]
	if len(rackless) == 0 || len(rackless) == len(brokers) {
		return nil
	}
	return fmt.Errorf("some brokers have a rack, but broker %d has none; set broker.rack on all brokers or on none",
		rackless[0].ID)
}

// MoveConsequences returns what makes a reassignment dangerous.
func MoveConsequences(moves []placement.Move) []consequence.Consequence {
	if slices.ContainsFunc(moves, func(m placement.Move) bool { return len(m.To) < len(m.From) }) {
		return []consequence.Consequence{consequence.Of(consequence.LowerReplicationFactor)}
	}
	return nil
}

// RackWarnings warns of moves that put more replicas into one rack than the racks of the brokers make necessary.
func RackWarnings(brokers []placement.Broker, moves []placement.Move) []string {
	racks := placement.RacksOf(brokers)
	crowded := slices.DeleteFunc(slices.Clone(moves), func(m placement.Move) bool {
		_, n := racks.Fullest(m.To)
		return n <= racks.EvenShare(len(m.To))
	})
	if len(crowded) == 0 {
		return nil
	}
	first := crowded[0]
	rack, n := racks.Fullest(first.To)
	return []string{fmt.Sprintf("%s will not be spread over the racks: %v will have %d of its %d replicas in rack %s. "+
		"Use brokers in other racks, or the loss of one rack may stop writes.",
		english.Plural(len(crowded), "partition", ""), first.ID, n, len(first.To), rack)}
}

// Usage is what the brokers say of their disks.
type Usage struct {
	Sizes placement.Sizes
	Disks map[int32]placement.Disk
	// Failures are those of the brokers that did not respond. A plan can do without their sizes.
	Failures []error
}

// Measure asks brokers for the sizes of the moving partitions, or of all if there are no moves.
func Measure(ctx context.Context, c Cluster, brokers []int32, moves []placement.Move) Usage {
	var topics []kmsg.DescribeLogDirsRequestTopic
	for topic, ofTopic := range groupBy(moves, topicOfMove) {
		t := kmsg.DescribeLogDirsRequestTopic{Topic: topic}
		for _, m := range ofTopic {
			t.Partitions = append(t.Partitions, m.Partition)
		}
		topics = append(topics, t)
	}
	requests := make(map[int32]kmsg.Request)
	for _, id := range brokers {
		requests[id] = &kmsg.DescribeLogDirsRequest{Topics: topics}
	}
	u := Usage{Sizes: placement.Sizes{}, Disks: map[int32]placement.Disk{}}
	for _, r := range requestEach[*kmsg.DescribeLogDirsResponse](ctx, c, ExactBroker, requests) {
		if r.err != nil {
			u.Failures = append(u.Failures, r.err)
		} else if r.resp.ErrorCode == 0 { // many users lack the right on the cluster
			u.Sizes[r.broker], u.Disks[r.broker] = placement.Usage(r.resp)
		}
	}
	return u
}

func topicOfMove(m placement.Move) string { return m.Topic }

// Warnings names the disks that the moves would fill, and the loss of redundancy.
func (u Usage) Warnings(moves []placement.Move) []string {
	incoming, fewer := make(map[int32]int64), 0
	for _, m := range moves {
		for _, id := range m.Added() {
			incoming[id] += u.Sizes.Largest(m.ID, m.From)
		}
		if len(m.To) < len(m.From) {
			fewer++
		}
	}
	warnings := []string{}
	for _, id := range slices.Sorted(maps.Keys(incoming)) {
		if disk := u.Disks[id]; !disk.Takes(incoming[id]) {
			warnings = append(warnings, fmt.Sprintf("Broker %d gets %s, and has only %s free.",
				id, humanize.IBytes(uint64(incoming[id])), humanize.IBytes(uint64(disk.Free))))
		}
	}
	if fewer > 0 {
		warnings = append(warnings, english.Plural(fewer, "partition", "")+" will have fewer replicas than now.")
	}
	return warnings
}

// StartMoves submits moves and does not wait for them. It returns how many the controller has accepted.
func StartMoves(ctx context.Context, c Cluster, moves []placement.Move) (started int, err error) {
	accepted, err := reassign(ctx, c, moves, func(m placement.Move) []int32 { return m.To })
	return len(accepted), err
}

// PlanCancellation puts From of moves in progress into the order that their partitions return to. A controller stores
// only the order of a move's target, so a plain cancellation can prefer another broker, which then takes over from the
// leader. Here the leader comes first instead.
func PlanCancellation(ctx context.Context, c Cluster, moves []placement.Move) ([]placement.Move, error) {
	planned := slices.Clone(moves)
	partitions, err := describeMoving(ctx, c, moves)
	for i, m := range planned {
		p := partitions[m.ID]
		// A first replica that is out of sync does not lead for that reason, and may well have been the preferred one.
		if at := slices.Index(m.From, p.Leader); at > 0 && slices.Contains(p.ISR, m.From[0]) {
			planned[i].From = slices.Concat(m.From[at:at+1], m.From[:at], m.From[at+1:])
		}
	}
	return planned, err
}

func describeMoving(ctx context.Context, c Cluster, moves []placement.Move) (map[placement.ID]Partition, error) {
	if len(moves) == 0 {
		return nil, nil // the broker would describe every topic
	}
	names := slices.Collect(maps.Keys(groupBy(moves, topicOfMove)))
	topics, err := DescribeTopics(ctx, c, Target{}, names)
	byID := make(map[placement.ID]Partition)
	for _, partitions := range topics {
		for _, p := range partitions {
			byID[p.ID] = p
		}
	}
	return byID, err
}

// CancelMoves returns partitions to the replicas in From of their moves. A move that has just finished is no error, and
// is not counted.
func CancelMoves(ctx context.Context, c Cluster, moves []placement.Move) (cancelled int, err error) {
	running, err := MovesInProgress(ctx, c)
	if err != nil {
		return 0, err
	}
	stored := make(map[placement.ID][]int32)
	for _, m := range running {
		stored[m.ID] = m.From
	}
	accepted, err := reassign(ctx, c, moves, func(placement.Move) []int32 { return nil })
	if err != nil {
		return len(accepted), err
	}
	// The same brokers in another order need no copying, so this is complete at once.
	reordered := slices.DeleteFunc(slices.Clone(moves), func(m placement.Move) bool {
		sameBrokers := slices.Equal(slices.Sorted(slices.Values(stored[m.ID])), slices.Sorted(slices.Values(m.From)))
		return !accepted[m.ID] || !sameBrokers || slices.Equal(stored[m.ID], m.From)
	})
	_, err = reassign(ctx, c, reordered, func(m placement.Move) []int32 { return m.From })
	return len(accepted), err
}

func reassign(
	ctx context.Context, c Cluster, moves []placement.Move, replicas func(placement.Move) []int32,
) (accepted map[placement.ID]bool, err error) {
	accepted = make(map[placement.ID]bool)
	for chunk := range slices.Chunk(moves, ChangesPerRequest) {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		for topic, ofTopic := range groupBy(chunk, topicOfMove) {
			t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
			for _, m := range ofTopic {
				t.Partitions = append(t.Partitions,
					kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition, Replicas: replicas(m)})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := request[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, Target{Role: Controller}, req)
		if err != nil {
			return accepted, err
		}
		err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					accepted[placement.ID{Topic: t.Topic, Partition: p.Partition}] = true
				} else if err == nil && p.ErrorCode != kerr.NoReassignmentInProgress.Code {
					err = fmt.Errorf("partition %s-%d: %w", t.Topic, p.Partition, ResponseError(p.ErrorCode, p.ErrorMessage))
				}
			}
		}
		if err != nil {
			return accepted, err
		}
	}
	return accepted, nil
}
