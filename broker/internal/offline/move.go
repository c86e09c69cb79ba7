package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// ErrRunning reports that brokers use the metadata.
var ErrRunning = errors.New("stop the brokers first")

// Moved says what a move did, or would do.
type Moved struct {
	*metamove.Plan
	From, To string
	// Next says what is left to do after a move to or from the built-in quorum.
	Next string
	// NotInKafka has the lines of adopt.NotInKafka after a move to ZooKeeper, where Kafka can replace the brokers.
	NotInKafka string
}

// forMove returns the settings, which must name a ZooKeeper, and the node if the broker is one.
func (t Tools) forMove() (*config.Server, *node, error) {
	conf, err := t.settings()
	if err != nil {
		return nil, nil, err
	}
	if conf.ZooKeeper.Connect == "" {
		return nil, nil, errors.New("name the ZooKeeper: --zookeeper HOST:PORT/PATH, or zookeeper.connect in the configuration")
	}
	n, err := findNode(conf)
	return conf, n, err
}

// noBrokers refuses a tree in ZooKeeper that brokers use. The data directories have locks for that.
func noBrokers(ctx context.Context, tree meta.Tree, where string) error {
	ids, err := tree.Children(ctx, meta.BrokersPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if len(ids) > 0 {
		return fmt.Errorf("%w: brokers %s are registered in %s", ErrRunning, strings.Join(ids, ", "), where)
	}
	return nil
}

// allOn refuses partitions that have replicas on other brokers than id, since a single broker could not lead them.
func allOn(ctx context.Context, tree meta.Tree, id int32, fix string) error {
	names, err := tree.Children(ctx, meta.TopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	for _, name := range names {
		data, _, err := tree.Get(ctx, meta.TopicPath(name))
		if err != nil {
			return err
		}
		n, err := meta.DecodeTopic(data)
		if err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
		for p, replicas := range n.Replicas {
			if !slices.Equal(replicas, []int32{id}) {
				return fmt.Errorf("partition %s-%d is on brokers %v, not on %d alone: it cannot be brought to one broker; %s",
					name, p, replicas, id, fix)
			}
		}
	}
	return nil
}

// ownerID returns the id of the broker that the log directories belong to. They must be of the cluster in ZooKeeper, or
// its topics would be without their records.
func ownerID(ctx context.Context, conf *config.Server, shared meta.Tree) (int32, error) {
	cluster, err := clusterID(ctx, shared)
	if errors.Is(err, meta.ErrNoNode) {
		return -1, fmt.Errorf("%w in %s", metamove.ErrNoCluster, zooKeeperName(conf))
	}
	if err != nil {
		return -1, fmt.Errorf("reading %s: %w", meta.ClusterIDPath, err)
	}
	id := int32(-1)
	for _, dir := range conf.LogDirs {
		found, err := logdir.IdentityOf(vfs.OS(), dir)
		if err != nil {
			return -1, err
		}
		if found.BrokerID < 0 || found.ClusterID != cluster {
			return -1, fmt.Errorf("%s is of broker %d in cluster %q, and %s has cluster %s: name the directories in "+
				"which the broker's records are", dir, found.BrokerID, found.ClusterID, zooKeeperName(conf), cluster)
		}
		id = found.BrokerID
	}
	return id, nil
}

func clusterID(ctx context.Context, tree meta.Tree) (string, error) {
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if err != nil {
		return "", err
	}
	return meta.DecodeClusterID(data)
}

// list returns ids separated by commas.
func list(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}
