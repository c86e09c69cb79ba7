package registry

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/rest"
	"gregor/broker/internal/registry/store"
	"gregor/broker/internal/registry/validation"
	"gregor/broker/internal/security/audit"
	"gregor/internal/config"
	"gregor/internal/limits/lru"
	"gregor/internal/protocol/registryapi"
)

const (
	// requestTimeout includes the wait for a leader. It is below the timeouts of the listener and of most clients.
	requestTimeout = 15 * time.Second
	// cacheTime is how long a broker answers a lookup by id without asking the leader again.
	cacheTime = time.Minute
	// refreshTimeout is how long it then waits for the leader, before it keeps what it has.
	refreshTimeout = time.Second
	cacheOverhead  = 300
)

// Config is what a Service needs.
type Config struct {
	Store *store.Store
	// Requests and Validation reach the leader on connections of their own, so that changes which wait for a commit
	// hold up neither the console nor producers.
	Requests, Validation *relay.Registry

	ClusterID, Version string

	Settings *config.Server
	Audit    *audit.Log
	Refusals *refusal.Log
	Now      func() time.Time
}

// Service answers requests. A nil Service answers that the registry is off.
type Service struct {
	config    Config
	memory    int64
	api       *rest.API
	comparer  *compare.Comparer
	validator *validation.Validator
	cache     *lru.Cache[string, cached] // by path
	responses [6]atomic.Int64            // by the first digit of the status
}

// cached is the leader's answer to a lookup by id or GUID.
type cached struct {
	rest.Result
	at time.Time
}

// New returns a Service.
func New(c Config) *Service {
	memory, _ := strconv.ParseInt(c.Settings.Lookup("", "", "gregor.registry.memory.bytes").Value, 10, 64) // it is checked
	s := &Service{config: c, memory: memory, cache: lru.New[string, cached](memory / 16)}
	s.comparer = compare.New(memory / 8)
	s.api = rest.New(memory, rest.Server{ClusterID: c.ClusterID, Version: c.Version}, s.comparer, c.Audit)
	s.validator = validation.New(s.subjectIDs, memory/16, c.Now)
	return s
}

// Validator returns what checks produced records, or nil if the registry is off.
func (s *Service) Validator() *validation.Validator {
	if s == nil {
		return nil
	}
	return s.validator
}

// AssertUnused is budget.Budget.AssertUnused for the memory of requests and parsers.
func (s *Service) AssertUnused() {
	s.api.AssertUnused()
	s.comparer.AssertUnused()
}

// Register answers the questions of users and of other brokers.
func (s *Service) Register(r *relay.Registry) {
	relay.AnswerWaiting(r, question, s.answer)
	relay.AnswerWaiting(r, leaderQuestion, s.answerAsLeader)
	relay.AnswerWaiting(r, subjectQuestion, s.answerSubject)
}

func (s *Service) answer(ctx context.Context, req api.Request, in registryapi.Request) (registryapi.Response, error) {
	if s == nil {
		return registryapi.Failure(registryapi.CodeOff, "the schema registry is off on this broker; "+
			"start it with --registry 8081, or set gregor.registry.listener"), nil
	}
	result := s.serve(ctx, req, in)
	s.noteOutcome(req, in, result.Response)
	s.responses[min(uint(result.Status/100), 5)].Add(1)
	return result.Response, nil
}

func (s *Service) serve(ctx context.Context, req api.Request, in registryapi.Request) rest.Result {
	if result, done := s.api.ServeStatic(in); done {
		return result
	}
	timeout := requestTimeout
	old, usable := s.cache.Get(in.Path)
	if usable = usable && in.Method == http.MethodGet && rest.MayRead(req, old.GrantedBy); usable {
		if s.config.Now().Sub(old.at) < cacheTime {
			return old.Result
		}
		timeout = refreshTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// A second deletion of the latest version would delete another one.
	repeatable, remote := in.Method != http.MethodDelete, false
	result, err := atLeader(ctx, s.config.Store, repeatable, func(leader int32) (reply[rest.Result], error) {
		caller := s.config.Requests.Caller(req)
		if remote = leader != caller.Cluster().Self; remote {
			return whileLeading(ctx, s.config.Store, leader, repeatable, func(ctx context.Context) (reply[rest.Result], error) {
				return relay.Ask(ctx, caller, leader, leaderQuestion, in)
			})
		}
		return s.answerAsLeader(ctx, req, in)
	})
	if err != nil {
		result = rest.Failure(err)
	}
	if usable && result.Status >= http.StatusInternalServerError {
		result, remote = old.Result, true
	}
	switch {
	case in.Method == http.MethodDelete && result.Status == http.StatusOK:
		s.cache.Clear()
	case remote && result.GrantedBy != "":
		size := len(in.Path) + len(result.Body) + len(result.GrantedBy) + cacheOverhead
		s.cache.Put(in.Path, cached{result, s.config.Now()}, int64(size))
	case usable:
		s.cache.Delete(in.Path)
	}
	return result
}

// leaderQuestion is never forwarded again. Rights are checked where it is answered.
const leaderQuestion = relay.Question[registryapi.Request, reply[rest.Result]]("registry.leader.request")

func (s *Service) answerAsLeader(
	ctx context.Context, req api.Request, in registryapi.Request,
) (reply[rest.Result], error) {
	return withView(ctx, s, func(ctx context.Context, view store.View) (rest.Result, error) {
		result, err := s.api.Serve(ctx, view, req, in)
		if err == nil || errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrUncertain) {
			return result, err
		}
		if result = rest.Failure(err); result.Status == http.StatusNotFound {
			// Clients do not repeat a lookup that has found nothing, so a deposed leader must not say so.
			return result, view.Confirm(ctx)
		}
		return result, nil
	})
}

// Stats are the figures of one broker.
type Stats struct {
	// Leader is set if this broker has the state. Otherwise its sizes are zero.
	Leader bool
	model.Stats
	MemoryLimit int64
	// Responses counts by the class of the status, such as "4xx".
	Responses map[string]int64
}

// Stats returns nil if the registry is off.
func (s *Service) Stats() *Stats {
	if s == nil {
		return nil
	}
	stats := &Stats{MemoryLimit: s.memory, Responses: map[string]int64{}}
	stats.Stats, stats.Leader = s.config.Store.Stats()
	for _, class := range []int{2, 4, 5} {
		stats.Responses[strconv.Itoa(class)+"xx"] = s.responses[class].Load()
	}
	return stats
}
