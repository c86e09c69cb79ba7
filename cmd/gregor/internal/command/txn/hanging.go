package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// location identifies a transaction within a partition.
type location struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	StartOffset int64  `json:"start_offset"`
}

func (at *location) addFlags(s *admin.Session, c *cobra.Command) {
	c.Flags().StringVarP(&at.Topic, "topic", "t", "", "`TOPIC` of a hanging transaction")
	c.Flags().Int32VarP(&at.Partition, "partition", "p", 0, "`PARTITION` of a hanging transaction")
	c.Flags().Int64Var(&at.StartOffset, "start-offset", 0, "first `OFFSET` of a hanging transaction")
	c.MarkFlagsRequiredTogether("topic", "partition", "start-offset")
	s.Connection.CompleteTopicFlag(c)
}

// openInLog is a transaction that has records in a partition and no marker yet.
type openInLog struct {
	location
	ProducerID    int64             `json:"producer_id"`
	ProducerEpoch int16             `json:"producer_epoch"`
	Idle          *terminal.Seconds `json:"idle_seconds"`

	described kadm.DescribedProducer
}

func (t openInLog) name() protocol.OpenTxn {
	return protocol.OpenTxn{ID: placement.ID{Topic: t.Topic, Partition: t.Partition}, ProducerID: t.ProducerID}
}

func hangingTable(transactions []openInLog) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("TOPIC", "PARTITION", "START-OFFSET", "PRODUCER", "EPOCH", "IDLE")
		for _, t := range transactions {
			p.Row(t.Topic, t.Partition, t.StartOffset, t.ProducerID, t.ProducerEpoch, t.Idle)
		}
	}
}

func listHanging(ctx context.Context, s *admin.Session) error {
	hanging, err := findHanging(ctx, s, nil)
	if err != nil {
		return err
	}
	return s.Print(hanging, hangingTable(hanging))
}

// findHanging searches the given partitions, or all. It asks the partitions before and after the coordinators, so
// that a transaction which begins or ends in between is not taken for a hanging one.
func findHanging(ctx context.Context, s *admin.Session, partitions kadm.TopicsSet) ([]openInLog, error) {
	before, err := findOpen(ctx, s.Admin, partitions)
	if err != nil || len(before) == 0 {
		return before, err
	}
	known, err := describeInStates(ctx, s, openStates())
	if err != nil {
		return nil, err
	}
	coordinated := map[int64]kadm.TopicsSet{}
	for _, t := range known {
		coordinated[t.ProducerID] = t.Topics
	}
	var unknown []protocol.OpenTxn
	for _, t := range before {
		if !coordinated[t.ProducerID].Lookup(t.Topic, t.Partition) {
			unknown = append(unknown, t.name())
		}
	}
	if unknown, err = confirmHanging(ctx, s, unknown); err != nil {
		return nil, err
	}
	if len(known) > 0 {
		uncertain, err := explainedAsHanging(ctx, s)
		if err != nil {
			return nil, err
		}
		unknown = append(unknown, uncertain...)
	}
	suspects := map[location]bool{}
	for _, t := range before {
		suspects[t.location] = slices.Contains(unknown, t.name())
	}
	after, err := findOpen(ctx, s.Admin, partitions)
	return slices.DeleteFunc(after, func(t openInLog) bool { return !suspects[t.location] }), err
}

// confirmHanging leaves the decision to the broker, which also makes it for the console, if the broker can.
func confirmHanging(ctx context.Context, s *admin.Session, open []protocol.OpenTxn) (hanging []protocol.OpenTxn, err error) {
	if len(open) == 0 {
		return nil, nil
	}
	if _, err = question.Ask(ctx, s, protocol.ConfirmHanging, open, &hanging); question.IsUnknown(err) {
		return open, nil
	}
	return hanging, err
}

// explainedAsHanging also finds the transactions that hang while their producer runs one in the same partition. Only
// the leader knows of those, since it has left out a marker.
func explainedAsHanging(ctx context.Context, s *admin.Session) (hanging []protocol.OpenTxn, err error) {
	var report protocol.TxnReport
	if _, err = question.Ask(ctx, s, protocol.ExplainTxn, protocol.Subject{}, &report); question.IsUnknown(err) {
		return nil, nil
	}
	for _, t := range report.Transactions {
		if t.Status != protocol.TxnHanging || !t.Uncertain {
			continue
		}
		for _, p := range t.Partitions {
			at := placement.ID{Topic: p.Topic, Partition: p.Partition}
			hanging = append(hanging, protocol.OpenTxn{ID: at, ProducerID: t.ProducerID})
		}
	}
	return hanging, err
}

func findOpen(ctx context.Context, client *kadm.Client, partitions kadm.TopicsSet) ([]openInLog, error) {
	described, err := client.DescribeProducers(ctx, partitions)
	open := []openInLog{}
	for _, partition := range described.SortedPartitions() {
		if partition.Err != nil {
			return nil, fmt.Errorf("%s-%d: %w", partition.Topic, partition.Partition, partition.Err)
		}
		for _, p := range partition.ActiveProducers.Sorted() {
			if p.CurrentTxnStartOffset >= 0 {
				at := location{p.Topic, p.Partition, p.CurrentTxnStartOffset}
				open = append(open, openInLog{at, p.ProducerID, p.ProducerEpoch, terminal.Age(p.LastTimestamp), p})
			}
		}
	}
	return open, err
}

// hangingAt refuses a transaction that may be running: after a marker in one partition, the rest could commit.
func hangingAt(ctx context.Context, s *admin.Session, at location) (openInLog, error) {
	hanging, err := findHanging(ctx, s, kadm.TopicsSet{at.Topic: {at.Partition: {}}})
	if err != nil {
		return openInLog{}, err
	}
	for _, t := range hanging {
		if t.location == at {
			return t, nil
		}
	}
	return openInLog{}, advice.Errorf("no hanging transaction starts at offset %d of %s-%d; see %s, or abort an open "+
		"one by its transactional ID",
		at.StartOffset, at.Topic, at.Partition, advice.Command("cluster txn list", "--hanging"))
}

// selectHanging is hangingAt for a location that the user has typed.
func selectHanging(ctx context.Context, s *admin.Session, at location) (openInLog, error) {
	if _, err := s.Select(ctx, changes.Selection{at.Topic: {fmt.Sprint(at.Partition)}}); err != nil {
		return openInLog{}, err
	}
	return hangingAt(ctx, s, at)
}

// stillHanging returns what ends a transaction, provided that it is still as it was shown.
func stillHanging(ctx context.Context, s *admin.Session, shown openInLog) (changes.HangingTransaction, error) {
	t, err := hangingAt(ctx, s, shown.location)
	return changes.HangingTransaction{
		ID: t.name().ID, Leader: t.described.Leader,
		ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch, CoordinatorEpoch: t.described.CoordinatorEpoch,
		HangingAbort: protocol.HangingAbort{StartOffset: shown.StartOffset, LastSequence: shown.described.LastSequence},
	}, err
}

func abortHanging(ctx context.Context, s *admin.Session, at location) error {
	shown, err := selectHanging(ctx, s, at)
	if err != nil {
		return err
	}
	plan := []openInLog{shown}
	return s.Execute(ctx, admin.Change{
		Plan:         plan,
		Show:         hangingTable(plan),
		Warnings:     []string{s.Advicef("%s", protocol.MayBeCommittedWarning())},
		Consequences: admin.Consequences(consequence.AbortTransaction),
		Question:     "Abort this hanging transaction?",
		Apply: func(ctx context.Context) error {
			t, err := stillHanging(ctx, s, shown)
			if err != nil {
				return err
			}
			return t.Abort(ctx, s.Transport())
		},
		Done: "Aborted the hanging transaction.",
	})
}
