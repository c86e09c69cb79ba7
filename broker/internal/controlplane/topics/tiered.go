package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/core/systemtopic"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/meta"
)

// This file has the rules for requests that configure tiered storage. Those that Kafka has too use its messages.

// TieredCapability is what a broker with a remote store registers; see meta.BrokerNode.
const TieredCapability = "tiered"

// TieredLogsCapability is registered, with or without a store, by a broker that knows of records below its first segment.
const TieredLogsCapability = "tiered-logs"

func invalidTiering(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidConfig, format, args...)
}

// checkNewTiering is checkTiering for a topic that a client creates.
func (a *Admin) checkNewTiering(ctx context.Context, t controller.NewTopic) error {
	if t.Config["remote.storage.enable"] == nil {
		return nil
	}
	conf, err := a.settings().Topic(givenKeys(t))
	if err != nil {
		return nil // the creation reports it
	}
	return a.checkTiering(ctx, t.Name, nil, &conf)
}

// checkTiering checks the next configuration of a topic against its stored keys, which may be ahead of the catalog.
func (a *Admin) checkTiering(ctx context.Context, name string, stored map[string]string, next *config.Topic) error {
	before, err := replica.EffectiveConfig(a.settings(), stored)
	wasTiered, isTiered := setting.RemoteStorageEnable.Of(&before), setting.RemoteStorageEnable.Of(next)
	switch {
	case err != nil:
		return err
	case wasTiered && !isTiered && next.Mirror != "":
		return invalidTiering("topic %s is a mirror, and would not copy again what it has in the store: turn tiering "+
			"off after gregor mirror promote", name)
	case wasTiered && !isTiered && !setting.RemoteDeleteOnDisable.Of(next):
		return invalidTiering("It is invalid to disable remote storage without deleting remote data. If you want to " +
			"keep the remote data and turn to read only, please set `remote.storage.enable=true," +
			"remote.log.copy.disable=true`. If you want to disable remote storage and delete all remote data, " +
			"please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	case !isTiered:
		return nil
	case !wasTiered && !setting.Tiering.Of(a.settings()):
		return invalidTiering("Tiered Storage functionality is disabled in the broker. " +
			"Topic cannot be configured with remote log storage.")
	}
	if why := whyNotTiered(name, next); why != "" {
		return invalidTiering("topic %s cannot have remote.storage.enable=true, because %s", name, why)
	}
	if err := checkLocalRetention(next); err != nil || wasTiered {
		return err
	}
	if next.Mirror != "" {
		return a.checkTieredMirror(ctx, name)
	}
	return a.checkClusterTiers(ctx, name)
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
		{"bytes", c.RetentionBytes, c.LocalRetentionBytes, setting.RemoteCopyLagBytes.Of(c)},
		{"ms", c.RetentionMs, c.LocalRetentionMs, setting.RemoteCopyLagMs.Of(c)},
	} {
		const invalid = "Invalid value %d for configuration %s: Value must not be "
		total, local := "retention."+limit.unit, "local.retention."+limit.unit
		switch {
		case limit.total >= 0 && limit.local < 0:
			return invalidTiering(invalid+"-1 as %s value is set as %d.", limit.local, local, total, limit.total)
		case limit.total >= 0 && limit.local > limit.total:
			return invalidTiering(invalid+"more than %s property value: %d", limit.local, local, total, limit.total)
		case limit.local >= 0 && limit.lag > limit.local:
			return invalidTiering(invalid+"more than %s property value: %d",
				limit.lag, "remote.copy.lag."+limit.unit, local, limit.local)
		case setting.RemoteCopyDisable.Of(c) && limit.local != limit.total:
			return invalidTiering("When `remote.log.copy.disable` is set to true, the `%s` and `%s` must be set to "+
				"the identical value because there will be no more logs copied to the remote storage.", local, total)
		}
	}
	return nil
}

func (a *Admin) checkClusterTiers(ctx context.Context, topic string) error {
	id, found, err := a.findBrokerWithout(ctx, TieredCapability, topic)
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
		if t == nil || !setting.RemoteStorageEnable.Of(t.Config()) || t.Partition(move.Partition) == nil {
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
			if isLive && !slices.Contains(current, id) && !slices.Contains(node.Capabilities, TieredCapability) {
				return cannotTier(kerr.InvalidReplicaAssignment, id, t.Name)
			}
		}
	}
	return nil
}

func cannotTier(code *kerr.Error, broker int32, topic string) error {
	return kafkaerr.New(code, "broker %d cannot hold the tiered topic %s, because it has no remote store, or runs "+
		"Apache Kafka or an older gregor: start it with this version and gregor.remote.url", broker, topic)
}
