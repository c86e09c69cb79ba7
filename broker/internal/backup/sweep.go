package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
)

const activityQuestion relay.Question[struct{}, activity] = "backup.activity"

const oldVersionsNote = "the bucket keeps old versions of deleted objects; delete them, or let a lifecycle rule expire them"

// activity is what a broker is doing in the store.
type activity struct {
	// Uploading is Config.Uploading.
	Uploading map[string]time.Duration `json:"uploading,omitempty"`
	// Deleting says that tiered segments which no moment needs are still in the store.
	Deleting bool `json:"deleting,omitempty"`
}

func (s *Service) answerActivity(context.Context, struct{}) (activity, error) {
	return activity{Uploading: s.config.Uploading(), Deleting: s.config.Deleting()}, nil
}

// sweep follows an expiry, and deals with the bytes that are in no object of the backup. It removes what interrupted
// uploads have left, and confirms that the brokers have deleted the tiered segments which the expiry has released.
//
// Its failure holds back only Status.Erased. Backups and expiries go on, since they need fewer rights.
type sweep struct {
	after expired

	done chan struct{}
	err  error
	// uploadingSince is when the oldest upload began that is still running, or zero.
	uploadingSince time.Time
	keepsVersions  bool
}

// startSweep must be called after the brokers have been told the result of the last expiry.
func (r *recorder) startSweep() {
	if r.sweep != nil || r.sweepDue.IsZero() || time.Now().Before(r.sweepDue) {
		return
	}
	w := &sweep{after: r.expired, done: make(chan struct{})}
	r.sweep, r.sweepDue = w, time.Time{}
	r.running.Go(func() {
		defer close(w.done)
		w.keepsVersions = objectstore.KeeperOf(r.config.Store).KeepsVersions(r.tasks)
		w.uploadingSince, w.err = r.sweepStore(r.tasks)
	})
}

func (r *recorder) collectSweep() {
	w := r.sweep
	if w == nil || !isClosed(w.done) {
		return
	}
	r.sweep = nil
	r.notErased = nil
	if w.keepsVersions {
		r.notErased = append(r.notErased, oldVersionsNote)
	}
	if w.err == nil {
		r.swept = *w
		return
	}
	r.notErased = append(r.notErased, w.err.Error())
	delay := rewriteRounds * r.interval()
	if errors.Is(w.err, objectstore.ErrRejected) {
		delay *= 10 // a person has to act first
	}
	if r.retention() == 0 { // somebody is waiting
		delay /= rewriteRounds
	}
	r.sweepDue = time.Now().Add(delay)
}

// sweepStore discards the unfinished uploads on which no broker is working, and returns when the oldest of the others
// began. It needs no clock to tell them apart: it asks the brokers after the listing, so an upload that none of them
// names has ended. If that is ever wrong, the upload fails and is repeated, and nothing has relied on it yet.
func (s *Service) sweepStore(ctx context.Context) (uploadingSince time.Time, err error) {
	store := objectstore.KeeperOf(s.config.Store)
	found, err := store.ListUnfinished(ctx)
	if err != nil {
		return time.Time{}, fmt.Errorf("interrupted uploads cannot be looked for: %w", err)
	}
	found = slices.DeleteFunc(found, isForeign)
	// This precedes the question, because the brokers take over a deletion before its tombstone is removed.
	unannounced, err := s.unannouncedDeletion(ctx)
	if err != nil {
		return time.Time{}, fmt.Errorf("looking for deleted topics: %w", err)
	}
	asked := s.config.Now()
	replies, silent, err := relay.AskAll(ctx, s.config.Asking.Self(), activityQuestion, struct{}{})
	if err != nil {
		return time.Time{}, fmt.Errorf("asking the brokers for their uploads: %w", err)
	}
	for _, broker := range silent {
		if len(found) > 0 || !broker.Unsupported {
			return time.Time{}, fmt.Errorf("broker %d cannot be asked for its uploads: %s", broker.Broker, broker.Reason)
		}
	}
	for _, u := range found {
		age, running := uploadAge(replies, u)
		if !running {
			if err := store.Discard(ctx, u); err != nil {
				return time.Time{}, fmt.Errorf("an interrupted upload cannot be removed: %w", err)
			}
			continue
		}
		if began := asked.Add(-age); uploadingSince.IsZero() || began.Before(uploadingSince) {
			uploadingSince = began
		}
	}
	for _, reply := range replies {
		if reply.Value.Deleting {
			return time.Time{}, fmt.Errorf("broker %d has yet to delete tiered segments; if that lasts, see gregor health",
				reply.Broker)
		}
	}
	if unannounced != "" {
		return time.Time{}, fmt.Errorf("the cluster has yet to delete tiered segments, if any, of topic %s; "+
			"if that lasts, see gregor health", unannounced)
	}
	return uploadingSince, nil
}

// unannouncedDeletion returns a topic that backups already leave out, but of whose deletion the brokers that remove
// tiered segments may not know yet. It follows the steps of a deletion, from mark to tombstone, so that it misses none.
func (s *Service) unannouncedDeletion(ctx context.Context) (topic string, err error) {
	if s.config.Catalog.ByName(replica.RemoteMetadataTopic) == nil { // no topic has been tiered
		return "", nil
	}
	marked, err := s.config.Tree.Children(ctx, meta.DeleteTopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return "", err
	}
	if len(marked) > 0 {
		return marked[0], nil
	}
	tombstones, err := metanode.Tombstones(ctx, s.config.Tree, metanode.TieredStorage)
	if err != nil {
		return "", err
	}
	for _, t := range tombstones {
		if revoked, err := t.Revoked(ctx, s.config.Tree); err != nil || !revoked {
			return t.Topic, err
		}
	}
	return "", nil
}

// isForeign reports whether an upload is that of another program which shares the bucket, or of a nested store.
func isForeign(u objectstore.Unfinished) bool {
	_, ofSegment := layout.ParseKey(u.Key)
	return u.Key != "" && !ofSegment && !strings.HasPrefix(u.Key, Prefix)
}

func uploadAge(replies []relay.Reply[activity], u objectstore.Unfinished) (age time.Duration, running bool) {
	for _, reply := range replies {
		if d, ok := reply.Value.Uploading[u.Digest]; ok {
			age, running = max(age, d), true
		}
	}
	return age, running
}
