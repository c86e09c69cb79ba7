package backupapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
)

const (
	// positionsPerRequest fit into one batch even with long metadata.
	positionsPerRequest = 100
	// stepTimeout lets a step outlast the election of a controller or a coordinator.
	stepTimeout = 4 * writeTimeout
)

// planReaders chooses the groups that get their positions back. As for a commit, the user needs READ on a group.
func (r *topicRestorer) planReaders() *protocol.BackupReaders {
	user, readers, unnamed := r.user.Request(), new(protocol.BackupReaders), false
	for _, id := range slices.Sorted(maps.Keys(r.positions.groups)) {
		switch {
		case user.May(api.Read, api.Group(id)):
			readers.Groups = append(readers.Groups, id)
		case user.May(api.Describe, api.Group(id)) || user.May(api.Describe, api.Cluster()): // as in ListGroups
			readers.Warnings = append(readers.Warnings, notRestored(id, "that needs READ on the group"))
		default:
			unnamed = true
		}
	}
	if unnamed {
		readers.Warnings = append(readers.Warnings, "groups that you may not describe do not get their positions back, "+
			"and may repeat or skip records; that needs READ on each group")
	}
	if err := r.positions.err; err != nil {
		readers.Warnings = append(readers.Warnings, fmt.Sprintf("some groups or delayed delivery may not get their "+
			"positions back: %v; try another moment with --at", err))
	}
	return readers
}

func notRestored(group, cause string) string {
	return fmt.Sprintf("group %q does not get its positions back, and may repeat or skip records: %s", group, cause)
}

// resumeReaders prepares a topic that has all its records, and is still hidden, for the readers of the deleted one.
func (r *topicRestorer) resumeReaders(ctx context.Context, topic newTopic) error {
	readers := r.planReaders()
	epoch, err := r.passOldEpochs(ctx, topic)
	if isUnsupported(err) {
		epoch = 0
		readers.Warnings = append(readers.Warnings, "the controller runs Apache Kafka or an older gregor, so clients "+
			"that used the deleted topic may hang; restart them")
	} else if err != nil {
		return fmt.Errorf("raising the leader epochs: %w", err)
	}
	for n, cursor := range r.positions.deliveries {
		key := deliverystate.Key{Topic: topic.Name, TopicID: controller.FormatID(topic.ID), Partition: n}
		err := retry(ctx, func(ctx context.Context) error {
			return delivery.SaveRestored(ctx, r.config.Deliveries, key, epoch, cursor)
		})
		if err != nil {
			return fmt.Errorf("restoring the progress of delayed delivery: %w", err)
		}
	}
	var restored []string
	for _, id := range readers.Groups {
		switch err := r.storePositions(ctx, topic, id); {
		case err == nil:
			restored = append(restored, id)
			r.config.Audit.Changed("group offsets restored from the backup", r.user.Request().Sender(),
				"group", id, "topic", topic.Name)
		case mayPass(err): // the topic stays hidden, or the group would start over
			return fmt.Errorf("restoring the positions of group %q: %w", id, err)
		case errors.Is(err, kerr.GroupIDNotFound):
			readers.Warnings = append(readers.Warnings, notRestored(id, "another type of group has taken its name"))
		default:
			readers.Warnings = append(readers.Warnings, notRestored(id, err.Error()))
		}
	}
	readers.Groups = restored
	return r.emit(ctx, protocol.BackupResult{Readers: readers})
}

// passOldEpochs raises the leader epochs above those of the deleted topic, which running clients remember. The records
// keep their low epoch. So a client that asks where its old epoch ends is told the log end, and keeps its position.
func (r *topicRestorer) passOldEpochs(ctx context.Context, topic newTopic) (epoch int32, err error) {
	if epoch, err = recovery.RaiseEpoch(r.reached.LeaderEpoch); err != nil {
		return 0, err
	}
	self := r.config.Questions.Unrestricted()
	return epoch, retry(ctx, func(ctx context.Context) error {
		_, err := relay.Ask(ctx, self, self.Cluster().Controller, epochQuestion, epochRequest{topic, epoch})
		return err
	})
}

func (r *topicRestorer) storePositions(ctx context.Context, topic newTopic, id string) error {
	self := r.config.Questions.Unrestricted()
	for some := range slices.Chunk(r.positions.groups[id], positionsPerRequest) {
		err := retry(ctx, func(ctx context.Context) error {
			broker, err := relay.Coordinator(ctx, self, coordinator.GroupKey, id)
			if err == nil {
				_, err = relay.Ask(ctx, self, broker, groupQuestion, groupRequest{topic, []byte(id), some})
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func retry(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var pause backoff.Backoff
	for {
		attempt, cancel := context.WithTimeout(ctx, writeTimeout)
		err := step(attempt)
		cancel()
		if err == nil || !mayPass(err) || backoff.Sleep(ctx, pause.Next(20*time.Millisecond, time.Second)) != nil {
			return err
		}
	}
}

// mayPass reports whether another attempt may succeed. A group catches up with a state epoch that has fenced it.
func mayPass(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable || code == kerr.FencedStateEpoch || code == kerr.UnknownServerError
	}
	return !isUnsupported(err)
}

func isUnsupported(err error) bool {
	silent, _ := errors.AsType[relay.Unreachable](err)
	return silent.Unsupported
}
