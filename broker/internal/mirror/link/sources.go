package link

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/network"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
	"gregor/internal/meta"
)

// Sources gives a broker the sources of the stored links. It reads nothing until it is asked.
type Sources struct {
	Guards Guards

	tree     meta.Tree
	settings func() *config.Server
	network  network.Network
	keys     clientauth.AWSKeys
	life     context.Context
	stop     context.CancelFunc
	watches  sync.WaitGroup

	mu     sync.Mutex
	byName map[string]*Source
}

// NewSources returns the sources of the links in a tree.
func NewSources(tree meta.Tree, settings func() *config.Server, n network.Network, keys clientauth.AWSKeys) *Sources {
	life, stop := context.WithCancel(context.Background())
	return &Sources{tree: tree, settings: settings, network: n, keys: keys, life: life, stop: stop, byName: map[string]*Source{}}
}

// Get returns the source of a link: the same one until its Outdated channel is closed.
func (s *Sources) Get(ctx context.Context, name string) (*Source, error) {
	s.mu.Lock()
	known := s.byName[name]
	s.mu.Unlock()
	if known != nil {
		return known, nil
	}
	watching, cancel := context.WithCancel(s.life)
	events, err := s.tree.Watch(watching, Path(name))
	var source *Source
	if err == nil {
		source, err = s.read(ctx, name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if known, err = s.byName[name], errors.Join(err, s.life.Err()); err != nil || known != nil {
		cancel()
		return known, err
	}
	source.Outdated, s.byName[name] = watching.Done(), source
	s.watches.Go(func() {
		defer cancel()
		s.watch(source, events)
	})
	return source, nil
}

func (s *Sources) read(ctx context.Context, name string) (*Source, error) {
	l, err := Read(ctx, s.tree, name)
	if errors.Is(err, meta.ErrNoNode) && metatree.Sync(ctx, s.tree) == nil {
		l, err = Read(ctx, s.tree, name)
	}
	if err != nil {
		return nil, fmt.Errorf("reading link %s: %w", name, err)
	}
	settings, _, err := l.Unseal(s.settings())
	if err != nil {
		return nil, err
	}
	source, err := NewSource(l, settings, s.keys, s.Guards.Of(l))
	if err != nil {
		return nil, err
	}
	source.SetNetwork(s.network)
	return source, nil
}

// watch drops the cached Source when its link's settings change.
func (s *Sources) watch(source *Source, events <-chan meta.Event) {
	for range events {
		l, err := Read(s.life, s.tree, source.Link)
		if err != nil || !source.Serves(l) {
			break
		}
		s.Guards.Of(l) // ends a pause if the link has changed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byName, source.Link)
}

// Close ends the watches.
func (s *Sources) Close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.watches.Wait()
}
