package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// This file has the rules for requests that configure tiered storage. Those that Kafka has too use its messages.

func startsTiering(c *change) bool {
	return c.next.RemoteStorageEnable && !c.previous.RemoteStorageEnable
}

// checkTiering checks the next configuration of a topic that is tiered, or was.
func (a *Admin) checkTiering(c *change) error {
	if c.by == byLink {
		return a.checkCopiedTiering(c)
	}
	name, next := c.topic, c.next
	wasTiered, isTiered := c.previous.RemoteStorageEnable, next.RemoteStorageEnable
	switch {
	case wasTiered && !isTiered && next.Mirror != "":
		return invalidConfig("topic %s is a mirror, and would not copy again what it has in the store: turn tiering "+
			"off after gregor mirror promote", name)
	case wasTiered && !isTiered && !next.RemoteDeleteOnDisable:
		return invalidConfig("It is invalid to disable remote storage without deleting remote data. If you want to " +
			"keep the remote data and turn to read only, please set `remote.storage.enable=true," +
			"remote.log.copy.disable=true`. If you want to disable remote storage and delete all remote data, " +
			"please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	case !isTiered:
		return nil
	case !wasTiered && !a.settings().Tiering:
		return invalidConfig("Tiered Storage functionality is disabled in the broker. " +
			"Topic cannot be configured with remote log storage.")
	}
	if why := whyNotTiered(name, next); why != "" {
		return invalidConfig("topic %s cannot have remote.storage.enable=true, because %s", name, why)
	}
	return checkLocalRetention(next)
}

// checkCopiedTiering does not check the local retention, which may be the user's and must not hold up the source's.
func (a *Admin) checkCopiedTiering(c *change) error {
	switch why := whyNotTiered(c.topic, c.next); {
	case c.next.RemoteStorageEnable && why != "":
		return invalidConfig("the topic cannot be tiered, because %s", why)
	case startsTiering(c) && !a.settings().Tiering:
		return invalidConfig("this cluster has no remote store, so all records stay on its disks: set gregor.remote.url")
	}
	return nil
}

func whyNotTiered(name string, c *config.Topic) string {
	switch {
	case systemtopic.Named(name) != nil: // also while the registry is off
		return "it is internal, and has to be readable without the store"
	case c.Archive:
		return "the archive takes only local segments: remove gregor.archive, and raise retention.ms instead"
	case c.Restoring:
		return "it is being restored from the archive: turn tiering on afterwards"
	case c.Delivery.To != "":
		return "delayed delivery reads only local segments: remove gregor.deliver.to"
	case c.KeyIndex:
		return "the key index covers only local segments: remove gregor.key.index"
	case c.Magic < 2:
		return "its message format has no leader epochs: remove message.format.version"
	}
	return ""
}

func checkLocalRetention(c *config.Topic) error {
	for _, limit := range []struct {
		unit              string
		total, local, lag int64
	}{
		{"bytes", c.RetentionBytes, c.LocalRetentionBytes, c.RemoteCopyLagBytes},
		{"ms", c.RetentionMs, c.LocalRetentionMs, c.RemoteCopyLagMs},
	} {
		const invalid = "Invalid value %d for configuration %s: Value must not be "
		total, local := "retention."+limit.unit, "local.retention."+limit.unit
		switch {
		case limit.total >= 0 && limit.local < 0:
			return invalidConfig(invalid+"-1 as %s value is set as %d.", limit.local, local, total, limit.total)
		case limit.total >= 0 && limit.local > limit.total:
			return invalidConfig(invalid+"more than %s property value: %d", limit.local, local, total, limit.total)
		case limit.local >= 0 && limit.lag > limit.local:
			return invalidConfig(invalid+"more than %s property value: %d",
				limit.lag, "remote.copy.lag."+limit.unit, local, limit.local)
		case c.RemoteCopyDisable && limit.local != limit.total:
			return invalidConfig("When `remote.log.copy.disable` is set to true, the `%s` and `%s` must be set to "+
				"the identical value because there will be no more logs copied to the remote storage.", local, total)
		}
	}
	return nil
}

func (a *Admin) checkClusterTiers(ctx context.Context, topic string) error {
	id, found, err := a.findBrokerWithout(ctx, config.TieredCapability, topic)
	if found {
		return cannotTier(kerr.InvalidConfig, id, topic)
	}
	return err
}

// checkTieredMoves refuses new replicas of tiered topics on a broker that has joined without a store.
func (a *Admin) checkTieredMoves(ctx context.Context, moves []meta.Reassignment) (err error) {
	var live map[int32]meta.BrokerNode
	for _, move := range moves {
		t := a.catalog.ByName(move.Topic)
		if t == nil || !t.Config().RemoteStorageEnable || t.Partition(move.Partition) == nil {
			continue
		}
		if live == nil {
			if live, err = a.control.Brokers(ctx); err != nil {
				return err
			}
		}
		current := t.Partition(move.Partition).Leadership().Replicas
		for _, id := range move.Replicas {
			node, isLive := live[id]
			if isLive && !slices.Contains(current, id) && !slices.Contains(node.Capabilities, config.TieredCapability) {
				return cannotTier(kerr.InvalidReplicaAssignment, id, t.Name)
			}
		}
	}
	return nil
}

func cannotTierTopic(c *change, broker int32) error {
	return cannotTier(kerr.InvalidConfig, broker, c.topic)
}

func cannotTier(code *kerr.Error, broker int32, topic string) error {
	return kafkaerr.New(code, "broker %d cannot hold the tiered topic %s, because it has no remote store, or runs "+
		"Apache Kafka or an older gregor: start it with this version and gregor.remote.url", broker, topic)
}
