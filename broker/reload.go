package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/config"
)

// Reloaded says what became of settings that were read again.
type Reloaded struct {
	Applied []string // keys with another value than before, which is in force now
	Restart []string // keys whose other value counts from the next start
	Unknown []string // keys with another value that have no effect here
}

// Reload takes the static settings as they are now, the strongest layer first as in Config.Layers, and puts into force what can change while
// the broker runs. What was set at run time through the protocol stays stronger. A wrong value is an error, and then nothing changes.
func (b *Broker) Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error) {
	b.admin.Lock()
	defer b.admin.Unlock()
	read, report, err := config.NewServer(layers...)
	if err != nil {
		return Reloaded{}, err
	}
	static := read.Static()
	old, now := b.settings().Static().Values, static.Values
	if err := checkRetentionTypo(old, now, report.Notes); err != nil {
		return Reloaded{}, err
	}
	changed := differing(old, now)
	var r Reloaded
	for _, key := range changed {
		switch {
		case config.WithoutEffect(key) != "":
			r.Unknown = append(r.Unknown, key)
			continue
		case !config.NeedsRestart(key, changed):
			r.Applied = append(r.Applied, key)
			continue
		}
		r.Restart = append(r.Restart, key)
		delete(now, key)
		if value, ok := old[key]; ok {
			now[key] = value
		}
	}
	if err := b.putIntoForce(ctx, static); err != nil {
		return Reloaded{}, err
	}
	b.logWarnings(report.Warnings)
	return r, nil
}

// checkRetentionTypo rejects a reload in which an unknown key takes the place of one that keeps records. A warning
// would come too late, because the default retention applies at once.
func checkRetentionTypo(old, now map[string]string, notes []config.Note) error {
	i := slices.IndexFunc(notes, func(n config.Note) bool { return n.Unknown && old[n.Key] != now[n.Key] })
	if i < 0 {
		return nil
	}
	for _, key := range []string{"log.retention.ms", "log.cleanup.policy"} {
		if _, kept := now[key]; !kept && old[key] != "" {
			return fmt.Errorf("removing %s could delete records, and a new key may be a typo; correct it, "+
				"or reload the two changes separately: %s", key, notes[i])
		}
	}
	return nil
}

// putIntoForce makes a layer all of the static settings. Broker.admin is held.
func (b *Broker) putIntoForce(ctx context.Context, static config.Layer) error {
	own, all, err := b.readDynamic(ctx)
	if err != nil {
		return err
	}
	next, _, err := combine(static, own, all)
	if err != nil {
		return err
	}
	return b.switchTo(ctx, next, func() error { return nil })
}

// useSettings applies s to connections and topics. The start, a reload and a dynamic change all go through it.
// Broker.admin is held once the broker runs.
func (b *Broker) useSettings(s *config.Server) {
	b.dynamic.Store(s)
	b.useConnectionSettings(s)
	for _, t := range b.catalog.All() {
		effective, err := s.Topic(t.Overrides())
		if err != nil {
			b.logger.Warn("topic keeps its configuration, which the new broker configuration does not go with", "topic", t.Name, "error", err)
			continue
		}
		t.Configure(t.Overrides(), effective)
	}
}

// differing are the keys whose values are not the same in both, sorted.
func differing(a, b map[string]string) []string {
	keys := maps.Clone(a)
	maps.Copy(keys, b)
	for key := range keys {
		va, inA := a[key]
		vb, inB := b[key]
		if inA == inB && va == vb {
			delete(keys, key)
		}
	}
	return slices.Sorted(maps.Keys(keys))
}
