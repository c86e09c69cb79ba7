package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// originsPath has a child for each generation that a recovery ended, named by its founder. The child holds the term and
// index of the last entry that was recovered, and then the last leaderships before it as JSON.
const originsPath = "/gregor/quorum/recovered"

// originLeaderships keeps that child small.
const originLeaderships = 100

func originPath(id store.Identity) string { return originsPath + "/" + id.Quorum.Founder }

func writeOrigin(ctx context.Context, m *state.Machine, old *store.Contents) error {
	return edit(ctx, m, originPath(old.Identity), func([]byte) ([]byte, error) {
		all := old.Summary.Leaderships
		leaderships, err := json.Marshal(all[max(0, len(all)-originLeaderships):])
		return fmt.Appendf(nil, "%d %d %s", old.LastTerm, old.LastIndex, leaderships), err
	})
}

// KeepReplicas protects the records of a node that starts for the first time since a recovery, and otherwise does
// nothing. tree must have caught up, and the broker must be neither registered nor have its logs open.
//
// It sets aside the replicas that the metadata does not assign to the node. If the node had entries that the recovery
// lost, it also sets aside those that are not in the ISR: they may have committed records that their leader lacks. The
// broker then copies them anew. After a crash, the next call finishes the work.
func KeepReplicas(ctx context.Context, disk Disk, tree meta.Tree, nodeID int32, logger *slog.Logger) error {
	asides, err := store.Unreviewed(disk.MetadataDir)
	if err != nil {
		return err
	}
	for _, aside := range asides {
		origin, _, err := tree.Get(ctx, originPath(aside.Identity))
		if errors.Is(err, meta.ErrNoNode) || errors.Is(err, meta.ErrBadPath) {
			err = nil // it was set aside for another reason, such as a damaged identity
		} else if err == nil {
			k := keeper{Disk: disk, nodeID: nodeID, knewMore: knewMore(aside, origin), logger: logger}
			err = k.run(ctx, tree)
		}
		if err == nil {
			err = aside.MarkReviewed()
		}
		if err != nil {
			return fmt.Errorf("compare this node's replicas with the recovered metadata: %w", err)
		}
	}
	return nil
}

// knewMore reports whether an old log may have changes that came after the origin, or that its history never had.
func knewMore(aside store.Aside, origin []byte) bool {
	var term, index uint64
	if _, err := fmt.Sscan(string(origin), &term, &index); err != nil {
		return true
	}
	old, err := aside.Read()
	if err != nil || old.ChangeTerm > term || old.ChangeTerm == term && old.ChangeIndex > index {
		return true
	}
	var recovered rpc.History
	if fields := strings.SplitN(string(origin), " ", 3); len(fields) == 3 { // earlier releases wrote two
		if json.Unmarshal([]byte(fields[2]), &recovered.Leaderships) != nil {
			return true
		}
	}
	fork, found := old.Summary.Fork(recovered)
	return found && fork <= old.ChangeIndex
}

type keeper struct {
	Disk
	nodeID   int32
	knewMore bool
	logger   *slog.Logger
}

func (k keeper) run(ctx context.Context, tree meta.Tree) error {
	topics, err := readTopics(ctx, tree)
	if err != nil {
		return err
	}
	if k.knewMore {
		k.logger.Warn("the cluster was recovered from a node whose metadata was older than this node's; " +
			"check recent changes of topics, settings, users and ACLs")
	}
	// A replica that is set aside is never opened, so its newest records must be in its segments by then.
	if err := logdir.Replay(k.FS, metadatadir.Existing(k.FS, k.LogDirs), k.logger); err != nil {
		return err
	}
	for _, dir := range k.LogDirs {
		survey, err := logdir.Look(k.FS, dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return fmt.Errorf("%w; repair that directory, or take it out of log.dirs", err)
		}
		for _, r := range survey.Partitions {
			if err := k.review(topics, r); err != nil {
				return err
			}
		}
		if err := k.FS.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

func (k keeper) review(topics []controller.Topic, r logdir.Found) error {
	var reason string
	switch p, assigned := assignment(topics, r, k.nodeID); {
	case !assigned:
		reason = "the recovered metadata does not assign it to this node"
	case k.knewMore && !slices.Contains(p.ISR, k.nodeID):
		reason = "it may have records that its leader lacks"
	default:
		return nil
	}
	if err := setaside.Mark(k.FS, r.Path, reason); err != nil {
		return err
	}
	path, err := r.SetAside(k.FS)
	if err == nil {
		k.logger.Warn("replica is set aside after a recovery; "+setaside.Advice,
			"command", setaside.Command(),
			"partition", r.String(), "dir", path, "reason", reason)
	}
	return err
}

// replicas lists the partition directories of all log directories.
func (d Disk) replicas() (all []logdir.Found, err error) {
	for _, dir := range d.LogDirs {
		survey, err := logdir.Look(d.FS, dir)
		if err != nil {
			return nil, fmt.Errorf("%w; mount that disk, or take it out of log.dirs if it is lost", err)
		}
		all = append(all, survey.Partitions...)
	}
	return all, nil
}

// readTopics returns the topics that are not being deleted, sorted by name.
func readTopics(ctx context.Context, tree meta.Tree) ([]controller.Topic, error) {
	if _, _, err := tree.Get(ctx, meta.TopicsPath); errors.Is(err, meta.ErrNoNode) {
		return nil, nil // no broker had started yet
	}
	for {
		// In a running cluster, a topic may vanish while it is read.
		before, err := tree.Children(ctx, meta.TopicsPath)
		if err != nil {
			return nil, err
		}
		topics, err := controller.ReadTopics(ctx, tree)
		if after, _ := tree.Children(ctx, meta.TopicsPath); !errors.Is(err, meta.ErrNoNode) || slices.Equal(before, after) {
			return topics, err
		}
	}
}

// assignment returns the partition that a directory is a replica of, and whether the node is to have one.
func assignment(topics []controller.Topic, r logdir.Found, nodeID int32) (controller.Partition, bool) {
	i, found := slices.BinarySearchFunc(topics, r.Topic, func(t controller.Topic, name string) int {
		return strings.Compare(t.Name, name)
	})
	if !found || int(r.Partition) >= len(topics[i].Partitions) {
		return controller.Partition{}, false
	}
	var none [16]byte
	t, p := topics[i], topics[i].Partitions[r.Partition]
	sameTopic := t.ID == r.TopicID || t.ID == none || r.TopicID == none
	return p, sameTopic && slices.Contains(p.Replicas, nodeID)
}
