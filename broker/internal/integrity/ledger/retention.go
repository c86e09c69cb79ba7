package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const retentionFile = "gregor-retention.ledger"

// maxHoldProblems limits the health report, which has a line with a command for each topic.
const maxHoldProblems = 10

// applyTimeout is ample time for keys that were read to take effect.
const applyTimeout = time.Minute

// Retention has the cleanup settings of the configuration nodes, with their versions. A change raises a node's version,
// so other settings under a lower version, or a missing node, are nobody's decision. Cleanup is then held until the
// noted settings are back.
type Retention struct {
	config      Config
	file        *file[settings]
	brokerPaths []string // the nodes that have defaults for this broker
	sharingDue  chan struct{}
	atStart     map[string]settings // what the file had; nil after holdLost

	mu    sync.Mutex
	nodes *table[settings] // by path
	// These have the paths whose changes Replicas has yet to number, and those whose holds are yet to be published.
	unnumbered, unshared map[string]bool
	// outdated has the configurations that were in effect when a hold ended. The right keys are applied only after they
	// were read, so these stay held until the given time.
	outdated map[*config.Topic]time.Time
}

// settings is what is noted of one configuration node. Its maps are never modified.
type settings struct {
	TopicID string            `json:"topic_id,omitempty"`
	Version int32             `json:"version"`
	Keys    map[string]string `json:"keys,omitempty"`
	// Held says that the node has gone back, and has the keys of Found instead.
	Held  bool              `json:"held,omitempty"`
	Found map[string]string `json:"found,omitempty"`
}

func readRetention(c Config) *Retention {
	r := &Retention{config: c, outdated: map[*config.Topic]time.Time{}, sharingDue: make(chan struct{}, 1),
		unnumbered: map[string]bool{}, unshared: map[string]bool{}}
	r.brokerPaths = []string{controller.BrokerConfigPath(controller.ClusterDefault), meta.BrokerConfigPath(c.NodeID)}
	r.file, r.nodes = readFile[settings](c, retentionFile)
	if c.InCluster {
		r.atStart = maps.Collect(r.nodes.all())
	}
	return r
}

// covers reports whether a configuration node applies to this broker's logs.
func (r *Retention) covers(path string) bool {
	return strings.HasPrefix(path, meta.TopicConfigPath("")) || slices.Contains(r.brokerPaths, path)
}

// Await returns when the settings that were observed are durable. A disk that is full or hangs does not block it,
// because a shorter retention may be the cure.
func (r *Retention) Await(ctx context.Context) { r.file.await(ctx) }

// staticEntry is the entry for the broker's static settings. No configuration node has this path.
const staticEntry = "static"

// Static returns the keys of the last NoteStatic, also if that was in an earlier run. They must not be modified.
func (r *Retention) Static() map[string]string {
	noted, _ := r.get(staticEntry)
	return noted.Keys
}

// NoteStatic notes the static settings whose absence a later run should notice. It does not block.
func (r *Retention) NoteStatic(keys map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !maps.Equal(r.nodes.get(staticEntry).Keys, keys) {
		r.nodes.set(staticEntry, settings{Keys: keys})
		r.file.changed()
	}
}

// cleanupKeys returns the keys of a topic or broker that decide which records are deleted.
func cleanupKeys(keys map[string]string) map[string]string {
	kept := maps.Clone(keys)
	maps.DeleteFunc(kept, func(key, _ string) bool { return !decidesCleanup(key) })
	return kept
}

func decidesCleanup(name string) bool {
	for _, key := range config.AllTopicKeys() {
		if key.Name() == name || key.Inherits(name) {
			return key.Cleanup.Decides == config.Yes
		}
	}
	// The broker's other keys have no such declaration, nor have those of another release.
	return strings.Contains(name, "retention.") || strings.HasSuffix(name, "min.compaction.lag.ms")
}

// Observe implements controller.Config.ObserveConfig. It reads the metadata only if cleanup settings have changed.
func (r *Retention) Observe(ctx context.Context, path string, keys map[string]string, version int32) error {
	topic, isTopic := strings.CutPrefix(path, meta.TopicConfigPath(""))
	if !r.covers(path) {
		return nil
	}
	seen := settings{Version: version, Keys: cleanupKeys(keys)}
	for {
		noted, known := r.get(path)
		if known && noted.agreesWith(seen) || !known && seen.Version <= 0 && len(seen.Keys) == 0 {
			return nil
		}
		var err error
		if known && (noted.Held || seen.Version < noted.Version) {
			// The read may have come from a lagging server, or have been overtaken by a write.
			if seen, err = r.readCurrent(ctx, path); err != nil {
				return err
			}
		}
		if isTopic {
			var exists bool
			if seen.TopicID, exists, err = r.topicID(ctx, topic, seen.Version); err != nil || !exists {
				return err
			}
		}
		if r.replace(path, noted, seen) {
			return nil
		}
	}
}

// agreesWith reports whether a node has nothing new.
func (s settings) agreesWith(seen settings) bool {
	if s.Held {
		return maps.Equal(s.Found, seen.Keys)
	}
	return seen.Version >= s.Version && maps.Equal(s.Keys, seen.Keys)
}

func (r *Retention) get(path string) (settings, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	noted, known := r.nodes.lookUp(path)
	return noted, known
}

// replace notes what a node has, unless another goroutine has noted something since before was read.
func (r *Retention) replace(path string, before, seen settings) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	noted, known := r.nodes.lookUp(path)
	if noted.Version != before.Version || noted.Held != before.Held {
		return false
	}
	wentBack := known && noted.TopicID == seen.TopicID && (noted.Held || seen.Version < noted.Version)
	if wentBack && !maps.Equal(noted.Keys, seen.Keys) {
		if !noted.Held {
			r.holdChanged(path)
		}
		r.hold(path, noted, seen)
		return true
	}
	if noted.Held {
		r.markOutdated(path)
		r.holdChanged(path)
	}
	if seen.Version > 0 || seen.TopicID == "" { // a topic's first settings are lost only with the topic
		r.unnumbered[path] = true
	}
	r.nodes.set(path, seen)
	r.file.changed()
	return true
}

// hold stops the cleanup that a node configures. The caller holds mu.
func (r *Retention) hold(path string, noted, seen settings) {
	noted.Held, noted.Found = true, seen.Keys
	r.nodes.set(path, noted)
	r.file.changed()
	r.config.Logger.Warn("the metadata has lost a change of settings, as after a restore from a backup; retention and "+
		"compaction wait until it is repeated", "node", path, "command", noted.command(path))
}

// holdLost holds the nodes whose changes are lost, even if other changes have made their versions catch up while this
// broker was away. It returns a test for the topics that other brokers may have cleaned up under old settings.
func (r *Retention) holdLost(lostPaths map[string]bool) (affected func(topic string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	paths := map[string]bool{}
	for path, noted := range r.atStart {
		switch seen, exists := r.nodes.lookUp(path); {
		case !exists || seen.TopicID != noted.TopicID || !seen.Held && !noted.Held && !lostPaths[path]:
			continue
		case seen.Held:
		case maps.Equal(noted.Keys, seen.Keys):
			r.unnumbered[path] = true
			r.file.changed()
		default:
			r.hold(path, noted, seen)
			r.holdChanged(path)
		}
		paths[path] = true
	}
	r.atStart = nil
	all := slices.ContainsFunc(r.brokerPaths, func(path string) bool { return paths[path] })
	return func(topic string) bool { return all || len(paths) > 0 && paths[meta.TopicConfigPath(topic)] }
}

// markOutdated follows the end of a node's hold. The caller holds mu.
func (r *Retention) markOutdated(path string) {
	for _, t := range r.config.Manager.Catalog().Unsorted() {
		if path == meta.TopicConfigPath(t.Name) || slices.Contains(r.brokerPaths, path) {
			r.outdated[t.Config()] = time.Now().Add(applyTimeout)
		}
	}
}

func (r *Retention) readCurrent(ctx context.Context, path string) (settings, error) {
	if err := metatree.Sync(ctx, r.config.Tree); err != nil {
		return settings{}, err
	}
	data, version, err := r.config.Tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return settings{Version: -1}, nil
	}
	if err != nil || len(data) == 0 {
		return settings{Version: version}, err
	}
	keys, err := meta.DecodeConfig(data)
	return settings{Version: version, Keys: cleanupKeys(keys)}, err
}

// topicID returns the id of a topic whose configuration node has the given version.
func (r *Retention) topicID(ctx context.Context, topic string, version int32) (id string, exists bool, err error) {
	if version < 0 { // a deletion removes that node first, and its mark last
		if _, _, err := r.config.Tree.Get(ctx, meta.DeleteTopicPath(topic)); !errors.Is(err, meta.ErrNoNode) {
			return "", false, err
		}
	}
	data, _, err := r.config.Tree.Get(ctx, meta.TopicPath(topic))
	if errors.Is(err, meta.ErrNoNode) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	node, err := meta.DecodeTopic(data)
	return controller.FormatID(node.ID), err == nil, nil // the controller reports a node that cannot be read
}

// Holds reports whether a configuration of a topic must not delete records.
func (r *Retention) Holds(topic string, conf *config.Topic) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	held := func(path string) bool { return r.nodes.get(path).Held }
	return held(meta.TopicConfigPath(topic)) || slices.ContainsFunc(r.brokerPaths, held) ||
		time.Now().Before(r.outdated[conf])
}

// keepOnly forgets the topics that were deleted while the broker was away.
func (r *Retention) keepOnly(topics []controller.Topic) {
	ids := make(map[string][16]byte, len(topics))
	for _, t := range topics {
		ids[meta.TopicConfigPath(t.Name)] = t.ID
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for path, s := range r.nodes.all() {
		if s.TopicID != "" && s.TopicID != controller.FormatID(ids[path]) {
			r.nodes.remove(path)
		}
	}
}

func (r *Retention) topicRemoved(t *replica.Topic, deleted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if path := meta.TopicConfigPath(t.Name); deleted && r.nodes.get(path).TopicID == controller.FormatID(t.ID) {
		r.nodes.remove(path)
		r.unnumbered[path] = true
	}
}

// snapshot also returns the paths whose changes need a number, and those that were removed since the last one.
func (r *Retention) snapshot() (u update[settings], changed, removed []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for path := range r.unnumbered {
		if s, exists := r.nodes.lookUp(path); !exists {
			removed = append(removed, path)
		} else if !s.Held {
			changed = append(changed, path)
		}
	}
	r.unnumbered = map[string]bool{}
	return r.nodes.takeUpdate(), changed, removed
}

func (r *Retention) problems() (all []problem.Problem) {
	if err := r.file.failure(); err != nil {
		all = append(all, problem.Problem{
			Kind: problem.RetentionUnprotected, Subject: problem.Broker(r.config.NodeID),
			Cause: fmt.Sprintf("broker %d cannot note a change of retention (%v), so it would not notice if a restore "+
				"of the metadata undid it", r.config.NodeID, err),
			Fix: "free or repair the disk, and the broker tries again",
		})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var held []string
	for path, s := range r.nodes.all() {
		if s.Held {
			held = append(held, path)
		}
	}
	slices.Sort(held)
	for _, path := range held[:min(len(held), maxHoldProblems)] {
		all = append(all, problem.Problem{
			Kind: problem.RetentionHeld, Subject: problem.Broker(r.config.NodeID),
			Cause: fmt.Sprintf("retention and compaction wait on broker %d, because the metadata has lost a change "+
				"of %s, as after a restore from a backup", r.config.NodeID, path),
			Fix:     "repeat the change",
			Command: r.nodes.get(path).command(path),
		})
	}
	return all
}

// command returns the command that gives a held node its noted keys again.
func (s settings) command(path string) advice.Line {
	topic, isTopic := strings.CutPrefix(path, meta.TopicConfigPath(""))
	var args []any
	if isTopic {
		args = append(args, advice.Operand(topic))
	} else if name := strings.TrimPrefix(path, controller.BrokerConfigPath("")); name != controller.ClusterDefault {
		args = append(args, "--broker", name)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Keys)) {
		if found, ok := s.Found[key]; ok && found == s.Keys[key] {
			continue
		}
		if isTopic {
			args = append(args, "-c")
		}
		args = append(args, key+"="+s.Keys[key])
	}
	for _, key := range slices.Sorted(maps.Keys(s.Found)) {
		if _, ok := s.Keys[key]; !ok {
			args = append(args, "--unset", key)
		}
	}
	if isTopic {
		return advice.Command("topic alter", args...)
	}
	return advice.Command("config set", args...)
}
