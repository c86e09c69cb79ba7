package topics

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/tierconfig"
	"gregor/broker/internal/core/tombstone"
	"gregor/broker/internal/replication/replica"
)

// This file protects the topic that lists the segments in tiered storage, and tells it of deleted topics.

// checkRemoteMetadata rejects a change of that topic by a client. While a broker has neither a store nor a tiered topic,
// it may be left over, or belong to Apache Kafka.
func (a *Admin) checkRemoteMetadata(name string, code *kerr.Error, change string) error {
	if name != replica.RemoteMetadataTopic {
		return nil
	}
	needed := tierconfig.Of(a.settings()).Enabled
	for _, t := range a.catalog.Unsorted() {
		needed = needed || tierconfig.Of(t.Config()).Enabled
	}
	if !needed {
		return nil
	}
	return kafkaerr.New(code, "topic %s lists the segments in tiered storage, so a client cannot %s "+
		"while the brokers have a store or a topic has remote.storage.enable", name, change)
}

// checkRemoteMetadataConfig rejects settings under which that topic could lose records, or get a client's.
func checkRemoteMetadataConfig(name string, c *config.Topic) error {
	if name == replica.RemoteMetadataTopic && (c.CleanupPolicy.Compact || c.RetentionMs >= 0 || c.RetentionBytes >= 0 ||
		c.UncleanElection || c.AcceptsDeadLetters) {
		return invalidTiering("topic %s lists the segments in tiered storage, and needs cleanup.policy=delete, "+
			"retention.ms=-1, retention.bytes=-1, unclean.leader.election.enable=false and no dead letters", name)
	}
	return nil
}

// buryRemoteSegments leaves tombstones for the topics whose deletion is about to complete. Their configuration does not
// tell whether they have ever been tiered.
func (a *Admin) buryRemoteSegments(ctx context.Context, names []string) error {
	if a.catalog.ByName(replica.RemoteMetadataTopic) == nil {
		return nil
	}
	var all []tombstone.Tombstone
	a.mu.Lock()
	for _, name := range names {
		if d := a.deletion(name); d != nil && d.id != [16]byte{} {
			all = append(all, tombstone.Tombstone{Topic: name, ID: d.id})
		}
	}
	a.mu.Unlock()
	ops, err := tombstone.CreateOps(ctx, a.tree, tombstone.TieredStorage, all)
	if err == nil && len(ops) > 0 {
		err = a.control.Commit(ctx, ops...)
	}
	if err != nil {
		return fmt.Errorf("telling tiered storage of deleted topics: %w", err)
	}
	return nil
}
