package groupconfig

import (
	"strings"
	"sync"

	"gregor/broker/internal/core/metanode"
	"gregor/internal/config"
)

// Source holds the configuration of every group. It is safe for concurrent use.
type Source struct {
	cluster Cluster

	mu       sync.RWMutex
	server   *config.Server
	earliest bool // see DefaultToEarliest
	defaults *group
	byID     map[string]*group // the groups with keys of their own
}

// group is immutable.
type group struct {
	own      map[string]string
	consumer config.ConsumerGroup
	share    config.ShareGroup
	streams  config.StreamsGroup
	backoff  Backoff
}

// newGroup needs s.mu.
func (s *Source) newGroup(server *config.Server, own map[string]string) *group {
	g := &group{
		own, server.ConsumerGroup(own), server.ShareGroup(own), server.StreamsGroup(own), readBackoff(own),
	}
	if s.earliest && own["share.auto.offset.reset"] == "" {
		g.share.Reset = config.OffsetReset{Strategy: config.ResetEarliest}
	}
	return g
}

// New returns a source in which no group has keys of its own.
func New(server *config.Server) *Source {
	s := &Source{byID: map[string]*group{}}
	s.SetServer(server)
	return s
}

// DefaultToEarliest changes the default of share.auto.offset.reset. It must be called before s is in use.
// DescribeConfigs does not show this temporary default, because tools do not store a value that a group seems to have.
func (s *Source) DefaultToEarliest() {
	s.earliest = true
	s.SetServer(s.server)
}

// Consumer returns the configuration of a consumer group, which need not exist. The result never changes and must not
// be modified.
func (s *Source) Consumer(groupID string) *config.ConsumerGroup { return &s.find(groupID).consumer }

// Share is like Consumer for a share group.
func (s *Source) Share(groupID string) *config.ShareGroup { return &s.find(groupID).share }

// HasOffsetReset reports whether a group has a share.auto.offset.reset of its own.
func (s *Source) HasOffsetReset(groupID string) bool {
	return s.find(groupID).own["share.auto.offset.reset"] != ""
}

// Streams is like Consumer for a streams group.
func (s *Source) Streams(groupID string) *config.StreamsGroup { return &s.find(groupID).streams }

// ShareAndCopier is Share with the value of metanode.CopierKey, which may be empty. It reads both at once, so that one
// user's topic is never paired with another's rights.
func (s *Source) ShareAndCopier(groupID string) (*config.ShareGroup, string) {
	g := s.find(groupID)
	return &g.share, g.own[metanode.CopierKey]
}

// WithDeadLetters returns the groups that name a dead-letter topic.
func (s *Source) WithDeadLetters() (groupIDs []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, g := range s.byID {
		if g.share.DeadLetterTopic != "" {
			groupIDs = append(groupIDs, id)
		}
	}
	return groupIDs
}

// Server returns the broker's current settings.
func (s *Source) Server() *config.Server {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.server
}

func (s *Source) find(groupID string) *group {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if g, ok := s.byID[groupID]; ok {
		return g
	}
	return s.defaults
}

// SetServer applies new settings of the broker to all groups.
func (s *Source) SetServer(server *config.Server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server, s.defaults = server, s.newGroup(server, nil)
	for id, g := range s.byID {
		s.byID[id] = s.newGroup(server, g.own)
	}
}

// SetGroup replaces the keys of a group, which must not be modified afterwards. It is a configsync.Accept that accepts
// everything.
func (s *Source) SetGroup(groupID string, own map[string]string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(own) == 0 {
		delete(s.byID, groupID)
	} else {
		s.byID[groupID] = s.newGroup(s.server, own)
	}
	return true
}

// Warns reports whether health checks and alerts cover a group.
func (s *Source) Warns(groupID string) bool {
	return !strings.EqualFold(strings.TrimSpace(s.find(groupID).own["gregor.warnings.enable"]), "false")
}
