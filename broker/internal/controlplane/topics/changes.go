package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// create creates topics in the metadata, on disk and in the catalog. The results are in the order of topics. The
// attributes in by say in the log who has asked.
func (a *Admin) create(
	ctx context.Context, topics []controller.NewTopic, validateOnly bool, by ...any,
) ([]CreateResult, error) {
	if err := a.control.RequireActive(); err != nil {
		return nil, err
	}
	if err := a.FinishDeletions(ctx, nil); err != nil {
		return nil, err
	}
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
		if config.DevMode.Of(a.settings()) {
			topics[i].Replication = min(topics[i].Replication, 1)
		}
	}
	deleted, err := a.hurryDeletions(ctx, names)
	if err != nil {
		return nil, err
	}
	defer a.replicas.Locks().Lock(names...)()
	if err := a.finishLocked(ctx, deleted); err != nil {
		return nil, err
	}
	results, err := a.planner.CreateTopics(ctx, topics, validateOnly)
	if err != nil || validateOnly {
		return results, err
	}
	var created []controller.Topic
	for i := range results {
		if results[i].Err == nil {
			created = append(created, results[i].Topic)
		}
	}
	if err := a.replicas.Create(created); err != nil {
		err = errors.Join(err, a.rollBack(ctx, Names(created)))
		if a.createFailures.Allow() {
			a.logger.Error("topics could not be made", "topics", len(created), "error", err)
		}
		return nil, err
	}
	for i := range created {
		a.dropDeletion(created[i].Name) // it was complete, although the response from the metadata was lost
		a.LogCreated(&created[i], 0, by...)
	}
	a.announcer.Created(created)
	return results, nil
}

// rollBack removes new topics from the metadata again after their directories could not be created.
func (a *Admin) rollBack(ctx context.Context, names []string) error {
	if err := a.control.DeleteTopics(ctx, names); err != nil {
		return err
	}
	return a.control.CompleteDelete(ctx, names...)
}

// grow adds partitions to a topic. Once the metadata has them they stay: if their directories cannot be created, the
// replica manager tries again.
func (a *Admin) grow(
	ctx context.Context, name string, count int32, assignment [][]int32, validateOnly bool, by ...any,
) error {
	defer a.replicas.Locks().Lock(name)()
	t := a.catalog.ByName(name)
	if t == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "") // clients have their own message
	}
	if err := a.protected(name).CheckGrow(); err != nil {
		return err
	}
	if t.Config().RemoteStorageEnable && a.settings().InCluster() {
		if err := a.checkClusterTiers(ctx, name); err != nil {
			return err
		}
	}
	if err := a.replicas.FinishGrow(t); err != nil {
		return err
	}
	grown, err := a.planner.CreatePartitions(ctx, name, count, assignment, validateOnly)
	if err != nil || validateOnly {
		return err
	}
	a.LogCreated(&grown, len(t.Partitions()), by...)
	if err := a.replicas.Grow(t, &grown); err != nil {
		return err
	}
	a.announcer.Created([]controller.Topic{grown})
	return nil
}

// LogCreated logs a topic that is new or has grown, given how many partitions it had before.
func (a *Admin) LogCreated(t *controller.Topic, before int, by ...any) {
	attrs := []any{"topic", t.Name, "id", controller.FormatID(t.ID), "partitions", len(t.Partitions)}
	if before == 0 {
		if len(t.Partitions) > 0 && len(t.Partitions[0].Replicas) > 1 {
			attrs = append(attrs, "replicas", len(t.Partitions[0].Replicas))
		}
		a.logger.Info("topic created", append(attrs, by...)...)
	} else if before < len(t.Partitions) {
		a.logger.Info("partitions added", append(append(attrs, "before", before), by...)...)
	}
}

// AlterConfig changes the overrides of a topic. The function edit gets the stored ones and returns the new set; it
// is called again if another broker changes them meanwhile.
func (a *Admin) AlterConfig(
	ctx context.Context, req api.Request, name string, validateOnly bool,
	edit func(map[string]string) (map[string]string, error),
) error {
	defer a.replicas.Locks().Lock(name)()
	t := a.catalog.ByName(name)
	if t == nil {
		return fmt.Errorf("topic %q does not exist: %w", name, kerr.UnknownTopicOrPartition)
	}
	update := func(stored map[string]string, u controller.ConfigUpdate) error {
		overrides, err := edit(maps.Clone(stored))
		if err == nil {
			overrides, err = keepMirrorHistory(stored, overrides)
		}
		if err == nil {
			err = checkMirrorKeys(name, stored, overrides)
		}
		if err != nil {
			return err
		}
		validated, err := a.settings().Topic(overrides)
		if err != nil {
			return fmt.Errorf("%w: %w", err, kerr.InvalidConfig)
		}
		previous, err := replica.EffectiveConfig(a.settings(), stored) // the stored keys may be ahead of the catalog
		if err != nil {
			return err
		}
		err = a.checkChange(ctx, &change{
			topic: name, by: byAlteration, req: req, before: stored, after: overrides,
			previous: &previous, next: &validated, others: a.existing(u.ReadTopic),
		})
		if err != nil || validateOnly {
			return err
		}
		if err := u.Store(overrides); err != nil {
			return err
		}
		a.replicas.ConfigureValidated(t, overrides, validated)
		return nil
	}
	return a.control.UpdateConfig(ctx, meta.TopicConfigPath(name), update)
}

// Names returns the names of topics.
func Names(topics []controller.Topic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	return names
}
