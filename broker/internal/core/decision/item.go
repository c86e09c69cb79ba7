package decision

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// ErrChanged is the error of a choice whose item is not as it was listed.
var ErrChanged = errors.New("it has changed or is gone since it was listed")

// Source returns the current items of one kind, in a stable order. With an error, it returns those that it could find.
type Source func(context.Context) ([]Item, error)

// Item is a protocol.RepairItem as its broker knows it.
type Item struct {
	Topic     string
	Partition *int32
	Group     string
	// Stake must change only with the facts, because it is part of the item's id.
	Stake string
	// State is whatever else a decision depends on, such as the id of the topic.
	State string
	Path  string
	Bytes int64
	// Files are in the directory Dir.
	Dir     string
	Files   []protocol.SetAsideFile
	Choices []Choice
}

// Shown returns the item with its id, in the form that clients get. The broker is nil for a stopped node.
func (it *Item) Shown(kind string, broker *int32) protocol.RepairItem {
	shown := protocol.RepairItem{
		Kind: kind, Broker: broker, Topic: it.Topic, Partition: it.Partition, Group: it.Group, Stake: it.Stake,
		Path: it.Path, Bytes: it.Bytes, Files: it.Files,
	}
	for _, c := range it.Choices {
		shown.Choices = append(shown.Choices, protocol.RepairChoice{Name: c.Name, Effect: c.Effect})
		shown.Advice = append(shown.Advice, c.commands...)
	}
	shown.Identify(it.State)
	return shown
}

// Choice is a protocol.RepairChoice with its implementation.
type Choice struct {
	Name, Effect string
	// Do acts for a user whose rights have been checked. It is nil if the broker has nothing to do.
	Do func(context.Context, relay.Caller) error
	// Check replaces the usual rights, which are ALTER on the cluster and DELETE on the item's topic.
	Check func(api.Request) error

	commands advice.Texts // in Effect
}

// Advice returns a choice that no command can carry out.
func Advice(effect string) Choice { return Choice{Effect: effect} }

// Advicef is Advice for an effect that suggests other commands. The arguments are those of advice.Textf.
func Advicef(format string, args ...any) (c Choice) {
	c.Effect = c.commands.Addf(format, args...)
	return c
}

// Print returns the choice to print an item's Files.
func Print() Choice { return Choice{Name: protocol.PrintChoice, Effect: "print its records"} }

// Trim returns the choice to delete the records of a partition below an offset.
func Trim(topic string, partition, leader int32, before int64) Choice {
	const timeoutMillis = 10_000
	trim := func(ctx context.Context, user relay.Caller) error {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.TimeoutMillis = timeoutMillis
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{
			Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: before}},
		}}
		resp, err := relay.Send[*kmsg.DeleteRecordsResponse](ctx, user, leader, req)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		if kerr.IsRetriable(err) {
			return fmt.Errorf("%w; choose it again once the partition has a leader", err)
		}
		return err
	}
	return Choice{Name: "trim", Effect: fmt.Sprintf("delete all records before offset %d", before), Do: trim}
}

// OfflineCommand returns the command that lists what keeps the node with the given directories from starting.
func OfflineCommand(dirs ...string) string {
	return string(advice.Command("repair", "--data-dir", strings.Join(dirs, ",")))
}

// Command returns the command that lists the items of a kind, for the fix of a problem.
func Command(kind string) advice.Line { return advice.Command("repair", kind) }
