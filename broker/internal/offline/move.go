package offline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/handover"
	"gregor/broker/internal/metadatadir"
	"gregor/broker/internal/settings"
	"gregor/broker/meta"
	"gregor/broker/metamove"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// ErrRunning reports that brokers use the metadata.
var ErrRunning = errors.New("stop the brokers first")

// Moved says what a move did, or would do.
type Moved struct {
	*metamove.Plan
	From, To string
}

// Export moves the metadata from the data directory into ZooKeeper. Without carryOut it changes nothing.
func (t Tools) Export(ctx context.Context, carryOut bool) (Moved, error) {
	return t.move(ctx, carryOut, true)
}

// Import moves the metadata from ZooKeeper into the data directory. Without carryOut it changes nothing.
func (t Tools) Import(ctx context.Context, carryOut bool) (Moved, error) {
	return t.move(ctx, carryOut, false)
}

func (t Tools) move(ctx context.Context, carryOut, export bool) (done Moved, err error) {
	conf, err := t.settings()
	if err != nil {
		return done, err
	}
	if conf.ZooKeeper.Connect == "" {
		return done, errors.New("name the ZooKeeper: --zookeeper HOST:PORT/PATH, or zookeeper.connect in the configuration")
	}
	if carryOut && !export { // what stands in the way is said before a file is made
		if done, err = t.move(ctx, false, false); err != nil {
			return done, err
		}
	}
	location, err := metadatadir.FindConfigured(vfs.OS(), conf)
	if err != nil {
		return done, err
	}
	home, err := filepath.Abs(location.Dir) // the marks hold it
	if err != nil {
		return done, err
	}
	err = withEmbedded(conf, !export && carryOut, func(local meta.Tree) error {
		if export {
			if err := settings.CheckEncrypted(ctx, local); err != nil {
				return err
			}
		}
		return t.withZooKeeper(ctx, conf, export && carryOut, func(shared meta.Tree) error {
			move := newMove(local, shared, home, conf.ZooKeeper.Connect, export)
			done.From, done.To = move.From, move.To
			if err := move.Idle(ctx); err != nil {
				return err
			}
			if err := move.CheckSource(ctx); err != nil {
				return err
			}
			if !export {
				if err := allHere(ctx, conf, shared); err != nil {
					return err
				}
			} else if err := location.CheckCurrent(ctx, vfs.OS(), local); err != nil {
				return err
			}
			if carryOut {
				done.Plan, err = move.Carry(ctx)
				if err == nil && !export {
					err = handover.Read(vfs.OS(), location.Searched).Forget()
				}
			} else {
				done.Plan, err = move.Plan(ctx)
			}
			return err
		})
	})
	return done, err
}

// newMove is an export from the data directory home, or the way back.
func newMove(local, shared meta.Tree, home, connect string, export bool) *metamove.Move {
	move := &metamove.Move{Source: local, Target: shared, From: home, To: "ZooKeeper at " + connect}
	if !export {
		move = &metamove.Move{Source: shared, Target: local, From: move.To, To: home, OneStep: true}
	}
	move.Idle = func(ctx context.Context) error { return noBrokers(ctx, shared, connect) }
	return move
}

// noBrokers refuses a tree in ZooKeeper that brokers use. The one in the data directory is locked.
func noBrokers(ctx context.Context, tree meta.Tree, connect string) error {
	ids, err := tree.Children(ctx, meta.BrokersPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if len(ids) > 0 {
		return fmt.Errorf("%w: brokers %s are registered in ZooKeeper at %s", ErrRunning, strings.Join(ids, ", "), connect)
	}
	return nil
}

// allHere refuses to bring metadata to a directory that is not its broker's, where the topics would be without their records, and partitions whose
// replicas are on other brokers: nobody would lead them.
func allHere(ctx context.Context, conf *config.Server, tree meta.Tree) error {
	id, err := owner(ctx, conf, tree)
	if err != nil {
		return err
	}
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
				return fmt.Errorf("partition %s-%d is on brokers %v, not on %d alone: it cannot be brought to one broker", name, p, replicas, id)
			}
		}
	}
	return nil
}

// owner is the id of the broker that the log directories are of, which must be of the tree's cluster.
func owner(ctx context.Context, conf *config.Server, tree meta.Tree) (int32, error) {
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		return -1, fmt.Errorf("%w in ZooKeeper at %s", metamove.ErrNoCluster, conf.ZooKeeper.Connect)
	}
	if err != nil {
		return -1, err
	}
	cluster, err := meta.DecodeClusterID(data)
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
			return -1, fmt.Errorf("%s is of broker %d in cluster %q, and ZooKeeper at %s has cluster %s: name the directories in which the broker's records are",
				dir, found.BrokerID, found.ClusterID, conf.ZooKeeper.Connect, cluster)
		}
		id = found.BrokerID
	}
	return id, nil
}
