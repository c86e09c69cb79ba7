package control

import (
	"cmp"
	"context"
	"maps"
	"regexp"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/admin/inventory"
	"gregor/internal/meta"
)

const maxPatternBytes = 32 << 10

// stored is what the metadata has about a link, apart from the keys of its topics. It is never modified.
type stored struct {
	link.Link
	matchTopic, matchGroup func(string) bool
	records                map[string]link.Record
	excludesTopic          func(string) bool
	gaps                   []inventory.Gap // nil if no comparison is stored

	excludesSetting, includesSetting func(key string) bool
}

// with returns s with another definition of the link.
func (s stored) with(l link.Link) (*stored, error) {
	included, topicsErr := compile("--topics", l.Topics)
	excluded, excludeErr := compile("--exclude", l.Exclude)
	groups, groupsErr := compile("--groups", l.Groups)
	excludedKeys, excludedKeysErr := compile("--exclude-settings", l.ExcludeSettings)
	includedKeys, includedKeysErr := compile("--include-settings", l.IncludeSettings)
	s.excludesSetting, s.includesSetting = excludedKeys, includedKeys
	s.Link, s.matchGroup = l, groups
	s.excludesTopic = excluded
	s.matchTopic = func(name string) bool { return included(name) && !excluded(name) }
	return &s, cmp.Or(topicsErr, excludeErr, groupsErr, excludedKeysErr, includedKeysErr)
}

// compile returns a function that matches whole names. An empty pattern matches none.
func compile(flag, pattern string) (func(string) bool, error) {
	if len(pattern) > maxPatternBytes {
		return nil, refuse("%s has %d bytes; give at most %d", flag, len(pattern), maxPatternBytes)
	}
	re, err := regexp.Compile(pattern) // by itself first, or a stray parenthesis could undo the anchors
	if err == nil {
		re, err = regexp.Compile(`^(?s:` + pattern + `)$`)
	}
	if err != nil {
		return nil, refuse("%s %.200q is not a regular expression (%.200v); '.*' matches every name", flag, pattern, err)
	}
	return func(name string) bool { return pattern != "" && re.MatchString(name) }, nil
}

func (w *worker) stored() *stored {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state
}

func (w *worker) setStored(s *stored) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state, w.outdated = s, false
}

func (w *worker) isOutdated() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.outdated
}

// wrote takes the result of a write. One that has failed may have been made, so all is read again before the next.
func (w *worker) wrote(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outdated = w.outdated || err != nil
	return err
}

// refresh reads the link if it may have changed.
func (w *worker) refresh(ctx context.Context) error {
	if !w.isOutdated() {
		return nil
	}
	return w.change(ctx, func(context.Context) error { return nil })
}

// change runs f while nothing else changes the link. A client that leaves does not interrupt it.
func (w *worker) change(ctx context.Context, f func(context.Context) error) error {
	w.changing.Lock()
	defer w.changing.Unlock()
	if w.life.Err() != nil || w.Controller.Epoch() != w.epoch {
		return noController()
	}
	err := ctx.Err()
	if err == nil && w.isOutdated() {
		err = w.load(w.life)
	}
	if err != nil {
		return err
	}
	return f(w.life)
}

func (w *worker) load(ctx context.Context) error {
	if err := metatree.Sync(ctx, w.Tree); err != nil {
		return err
	}
	l, err := link.Read(ctx, w.Tree, w.name)
	if err != nil {
		return err
	}
	names, err := w.Tree.Children(ctx, link.TopicsPath(w.name))
	if err != nil {
		return err
	}
	records := make([]link.Record, len(names))
	if err := controller.InParallel(len(names), func(i int) error {
		_, err := link.ReadNode(ctx, w.Tree, link.RecordPath(w.name, names[i]), &records[i])
		return err
	}); err != nil {
		return err
	}
	// The catalog may not have heard yet of the last states that were written.
	if err := w.Topics.ConfigureMirrors(ctx, names, func(string, map[string]string) {}); err != nil {
		return err
	}
	s, err := stored{records: make(map[string]link.Record, len(names))}.with(l)
	if err != nil {
		return err
	}
	for i, name := range names {
		s.records[name] = records[i]
	}
	if s.gaps, err = link.ReadGaps(ctx, w.Tree, w.name); err != nil {
		return err
	}
	w.setStored(s)
	return nil
}

// storeLink changes the definition of the link. The caller holds changing, as for the other writes.
func (w *worker) storeLink(ctx context.Context, edit func(*link.Link)) error {
	l := w.stored().Link
	edit(&l)
	op := meta.SetOp(link.Path(w.name), link.Encode(l), l.NodeVersion)
	l.NodeVersion++
	next, err := w.stored().with(l)
	if err == nil {
		err = w.wrote(w.Controller.Commit(ctx, op))
	}
	if err == nil {
		w.setStored(next)
	}
	return err
}

// storeRecords writes records, and deletes those that are nil.
func (w *worker) storeRecords(ctx context.Context, changed map[string]*link.Record) error {
	if len(changed) == 0 {
		return nil
	}
	next := *w.stored()
	next.records = maps.Clone(next.records)
	var ops []meta.Op
	for name, r := range changed {
		path := link.RecordPath(w.name, name)
		switch _, exists := next.records[name]; {
		case r == nil:
			ops = append(ops, meta.DeleteOp(path, meta.AnyVersion))
			delete(next.records, name)
		case exists:
			ops, next.records[name] = append(ops, meta.SetOp(path, link.Encode(r), meta.AnyVersion)), *r
		default:
			ops, next.records[name] = append(ops, meta.CreateOp(path, link.Encode(r), meta.Persistent)), *r
		}
	}
	if err := w.wrote(w.Controller.Commit(ctx, ops...)); err != nil {
		return err
	}
	w.setStored(&next)
	return nil
}
