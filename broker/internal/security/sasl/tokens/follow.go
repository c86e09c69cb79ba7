package tokens

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/meta"
)

const (
	// notificationRetention is how long a notification is kept for brokers that have not seen it, as in Kafka.
	notificationRetention = 15 * time.Minute
	retryDelay            = 5 * time.Second
)

// follower is the state of a Store's goroutine.
type follower struct {
	store     *Store
	changes   <-chan meta.Event    // nil without other brokers
	firstSeen map[string]time.Time // by name of the notification
	// sessionEnd is closed, or nil, if notifications may have come and gone unseen.
	sessionEnd <-chan struct{}
}

// start reads all tokens. The watch, which lasts until background ends, comes first, so that no change is missed.
func (f *follower) start(ctx, background context.Context) (err error) {
	if f.store.config.SessionEnd == nil {
		return f.readAll(ctx)
	}
	if f.changes, err = f.store.config.Tree.Watch(background, ChangesPath); err != nil {
		return err
	}
	return f.catchUp(ctx)
}

func (f *follower) run(ctx context.Context) {
	supervisor := f.store.config.Jobs
	sweep := supervisor.Job(jobs.Spec{Symptom: "expired or revoked delegation tokens cannot be deleted", Fix: jobs.FixMetadata})
	follow := supervisor.Job(jobs.Spec{Symptom: "changes of delegation tokens cannot be followed", Fix: jobs.FixMetadata})
	sweeps := time.NewTicker(f.store.config.SweepInterval)
	defer sweeps.Stop()
	var retry <-chan time.Time
	for {
		var result chan<- error
		select {
		case <-ctx.Done():
			return
		case <-f.store.revoked:
			sweeps.Reset(time.Millisecond)
			continue
		case <-sweeps.C:
			if sweep.Do(ctx, f.store.sweep) != nil {
				sweeps.Reset(min(retryDelay, f.store.config.SweepInterval))
			} else {
				sweeps.Reset(f.store.config.SweepInterval)
			}
			continue
		case _, open := <-f.changes:
			if !open {
				return
			}
		case <-f.sessionEnd:
		case <-retry:
		case result = <-f.store.catchUps:
		}
		err := follow.Do(ctx, f.catchUp)
		if err != nil {
			f.sessionEnd, retry = nil, time.After(retryDelay)
		}
		if result != nil {
			result <- err
		}
	}
}

// CatchUp applies the changes that this broker of a cluster can read now. The store may be nil.
func (s *Store) CatchUp(ctx context.Context) error {
	if s == nil {
		return nil
	}
	result := make(chan error, 1)
	select {
	case s.catchUps <- result:
		return <-result
	case <-ctx.Done():
		return ctx.Err()
	}
}

// catchUp reads the tokens that new notifications name, or all tokens if that may not be enough.
func (f *follower) catchUp(ctx context.Context) error {
	tree, sessionEnd := f.store.config.Tree, f.store.config.SessionEnd()
	names, err := tree.Children(ctx, ChangesPath)
	if err != nil {
		return err
	}
	complete := sessionEnd == f.sessionEnd
	now, firstSeen := time.Now(), make(map[string]time.Time, len(names))
	for _, name := range names {
		at, known := f.firstSeen[name]
		switch {
		case !known:
			firstSeen[name] = now
			complete = complete && f.readNotified(ctx, name) == nil
		case now.Sub(at) > notificationRetention:
			_ = tree.Multi(ctx, meta.DeleteOp(ChangesPath+"/"+name, meta.AnyVersion)) // every broker tries
		default:
			firstSeen[name] = at
		}
	}
	if !complete {
		if err := f.readAll(ctx); err != nil {
			return err
		}
	}
	select {
	case <-sessionEnd:
		return errors.New("the metadata session has ended")
	default:
	}
	f.firstSeen, f.sessionEnd = firstSeen, sessionEnd
	return nil
}

func (f *follower) readNotified(ctx context.Context, notification string) error {
	id, _, err := f.store.config.Tree.Get(ctx, ChangesPath+"/"+notification)
	if err != nil {
		return err
	}
	return f.read(ctx, string(id))
}

func (f *follower) read(ctx context.Context, id string) error {
	f.store.changing.Lock()
	defer f.store.changing.Unlock()
	_, _, err := f.store.read(ctx, id)
	return err
}

// readAll reads every token that is in the tree or in memory.
func (f *follower) readAll(ctx context.Context) error {
	stored, err := f.store.config.Tree.Children(ctx, Root)
	if err != nil {
		return err
	}
	ids := map[string]bool{}
	for _, id := range stored {
		ids[id] = true
	}
	for _, t := range f.store.All() {
		ids[t.ID] = true
	}
	for id := range ids {
		if err := f.read(ctx, id); err != nil {
			return err
		}
	}
	return nil
}
