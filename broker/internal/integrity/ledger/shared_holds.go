package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"strings"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// holdsPath has a child for each held configuration node, with the settings that it has lost. The brokers that have not
// seen or noted those settings learn of them there.
const holdsPath = numbersPath + "/holds"

// holdChanged has the beginning or the end of a hold published. The caller holds mu.
func (r *Retention) holdChanged(path string) {
	r.unshared[path] = true
	signal(r.sharingDue)
}

// shareHolds exchanges holds with the other brokers until ctx ends.
func (r *Retention) shareHolds(ctx context.Context) {
	job := r.config.Jobs.Job(jobs.Spec{
		Symptom: "holds of retention cannot be shared with the other brokers", Fix: jobs.FixMetadata, Quiet: jobs.ClusterGrace,
	})
	var events <-chan meta.Event
	for ctx.Err() == nil {
		err := job.Do(ctx, func(ctx context.Context) (err error) {
			if events == nil {
				events, err = r.config.Tree.Watch(ctx, holdsPath)
			}
			if err == nil {
				err = r.publishHolds(ctx)
			}
			if err == nil {
				err = r.adoptHolds(ctx)
			}
			return err
		})
		if err != nil {
			_ = backoff.Sleep(ctx, retryInterval) // the loop handles the end of ctx
			continue
		}
		select {
		case <-r.sharingDue:
		case <-ctx.Done():
		case _, open := <-events:
			if !open {
				return
			}
		}
	}
}

func (r *Retention) publishHolds(ctx context.Context) error {
	r.mu.Lock()
	paths := r.unshared
	r.unshared = map[string]bool{}
	r.mu.Unlock()
	for path := range paths {
		noted, _ := r.get(path)
		if err := r.publish(ctx, path, noted); err != nil {
			r.mu.Lock()
			maps.Copy(r.unshared, paths)
			r.mu.Unlock()
			return err
		}
		delete(paths, path)
	}
	return nil
}

func (r *Retention) publish(ctx context.Context, path string, s settings) error {
	node := holdsPath + "/" + url.QueryEscape(path)
	if !s.Held {
		if err := r.config.Tree.Multi(ctx, meta.DeleteOp(node, meta.AnyVersion)); !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		return nil
	}
	if _, _, err := r.config.Tree.Get(ctx, meta.ClusterIDPath); err != nil {
		return err // a tree that was emptied gets no nodes
	}
	data, _ := json.Marshal(s) // no field can fail
	return metatree.Ensure(ctx, r.config.Tree, node, data)
}

func (r *Retention) adoptHolds(ctx context.Context) error {
	names, err := r.config.Tree.Children(ctx, holdsPath)
	if errors.Is(err, meta.ErrNoNode) {
		return nil
	}
	for _, name := range names {
		if err := r.adopt(ctx, name); err != nil && !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	return err
}

// adopt takes over a published hold, or removes one whose reason is gone.
func (r *Retention) adopt(ctx context.Context, name string) error {
	path, _ := url.QueryUnescape(name)
	before, _ := r.get(path)
	if before.Held || !r.covers(path) {
		return nil
	}
	seen, err := r.readCurrent(ctx, path)
	if topic, ok := strings.CutPrefix(path, meta.TopicConfigPath("")); ok && err == nil {
		seen.TopicID, _, err = r.topicID(ctx, topic, seen.Version)
	}
	if err != nil {
		return err
	}
	data, _, err := r.config.Tree.Get(ctx, holdsPath+"/"+name)
	if err != nil {
		return err
	}
	var noted settings
	if json.Unmarshal(data, &noted) != nil || noted.TopicID != seen.TopicID || maps.Equal(noted.Keys, seen.Keys) {
		return r.publish(ctx, path, seen)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := r.nodes.get(path); now.Version != before.Version || !maps.Equal(now.Keys, before.Keys) || r.unshared[path] {
		signal(r.sharingDue) // the node has changed meanwhile
	} else {
		r.hold(path, noted, seen)
	}
	return nil
}
