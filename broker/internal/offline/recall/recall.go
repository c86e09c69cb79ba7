package recall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Options are the choices of a recall.
type Options struct {
	// Topics are those to recall. Without any, all tiered topics are.
	Topics []string
	// Progress is told how many segments are done. It may be nil.
	Progress func(step string, done, total int)
	// Waiting is told every few seconds why the recall waits for the store. It may be nil.
	Waiting func(cause error)
}

// recaller is one run of a recall.
type recaller struct {
	Options
	fs    vfs.FS
	store objectstore.Store
}

// Run recalls topics of a single broker, whose directories the caller has locked, and tells out the result.
func Run(ctx context.Context, o Options, conf *config.Server, tree meta.Tree, out io.Writer) error {
	if !conf.Tiering {
		return errors.New("the settings name no remote store; give --config the broker's file, or --set gregor.remote.url=URL")
	}
	store, err := bucket.Open(ctx, conf.RemoteStore)
	if err != nil {
		return err
	}
	defer store.Close()
	defer store.WatchKeys(conf)()
	if o.Waiting == nil {
		o.Waiting = func(error) {}
	}
	if o.Progress == nil {
		o.Progress = func(string, int, int) {}
	}
	r := &recaller{Options: o, fs: vfs.OS(), store: objectstore.Retrying(store, o.Waiting)}
	topics, err := r.selectTopics(ctx, tree)
	if err != nil {
		return err
	}
	pieces, err := r.plan(ctx, conf.LogDirs, topics)
	if err != nil {
		return err
	}
	for i, p := range pieces {
		if err := r.download(ctx, p); err != nil {
			return err
		}
		r.Progress("Downloading segments", i+1, len(pieces))
	}
	if err := stopTiering(ctx, tree, topics); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "Downloaded %s with %s, and turned tiering off for %s. The store is unchanged.\n",
		prose.Count(len(pieces), "segment"), prose.Bytes(sizeOf(pieces)), prose.Count(len(topics), "topic"))
	return err
}

func (r *recaller) selectTopics(ctx context.Context, tree meta.Tree) ([]controller.Topic, error) {
	topics, err := controller.ReadTopics(ctx, tree)
	if err != nil {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	for _, name := range r.Topics {
		if !slices.ContainsFunc(topics, func(t controller.Topic) bool { return t.Name == name }) {
			return nil, fmt.Errorf("there is no topic %q; name none to recall all tiered topics", name)
		}
	}
	return slices.DeleteFunc(topics, func(t controller.Topic) bool {
		tiered := strings.EqualFold(strings.TrimSpace(t.Config[config.TieringKey]), "true")
		return t.Deleting || !tiered || len(r.Topics) > 0 && !slices.Contains(r.Topics, t.Name)
	}), nil
}

// plan returns what to download, or refuses before anything is written.
func (r *recaller) plan(ctx context.Context, dirs []string, topics []controller.Topic) (all []piece, _ error) {
	wanted := map[logdir.TopicPartition][16]byte{}
	for _, t := range topics {
		for n := range int32(len(t.Partitions)) {
			wanted[logdir.TopicPartition{Topic: t.Name, Partition: n}] = t.ID
		}
	}
	for _, dir := range dirs {
		survey, err := logdir.Look(r.fs, dir)
		if err != nil {
			return nil, err
		}
		if !survey.Clean || len(survey.Ignored) > 0 {
			return nil, fmt.Errorf("%s: %w", dir, adopt.ErrNotClean)
		}
		first := len(all)
		for _, found := range survey.Partitions {
			id, ok := wanted[found.TopicPartition]
			if !ok {
				continue
			}
			delete(wanted, found.TopicPartition)
			found.TopicID = id
			pieces, err := r.planPartition(ctx, found, survey.LogStarts[found.TopicPartition])
			if err != nil {
				return nil, fmt.Errorf("partition %s: %w", found.TopicPartition, err)
			}
			all = append(all, pieces...)
		}
		if err := r.checkSpace(dir, sizeOf(all[first:])); err != nil {
			return nil, err
		}
	}
	for id := range wanted {
		return nil, fmt.Errorf("partition %s is in none of %s; name all of log.dirs", id, strings.Join(dirs, ","))
	}
	return all, nil
}

func (r *recaller) checkSpace(dir string, needed int64) error {
	usage, err := r.fs.Usage(dir)
	if err == nil && needed > usage.Free {
		return fmt.Errorf("%s has %s free, and the remote records need %s; make room, name fewer topics, or first give "+
			"up old records with gregor topic trim", dir, prose.Bytes(usage.Free), prose.Bytes(needed))
	}
	return err
}

// stopTiering also removes the key that would have the store's copies deleted.
func stopTiering(ctx context.Context, tree meta.Tree, topics []controller.Topic) error {
	for _, t := range topics {
		maps.DeleteFunc(t.Config, func(key, _ string) bool {
			return strings.HasPrefix(key, "remote.") || strings.HasPrefix(key, "local.retention.")
		})
		op := meta.SetOp(meta.TopicConfigPath(t.Name), meta.EncodeConfig(t.Config), meta.AnyVersion)
		if err := tree.Multi(ctx, op); err != nil {
			return fmt.Errorf("turning tiering off for topic %s: %w", t.Name, err)
		}
	}
	return nil
}
