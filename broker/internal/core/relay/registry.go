package relay

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

// Config is what a Registry needs. All fields are required.
type Config struct {
	Router  *api.Router
	Quotas  *quota.Manager
	Cluster *cluster.Cache
	// Peers must not be shared with replication or the coordinators, since an answer may take seconds.
	Peers cluster.Client
	// Listener returns the name and the address of the inter-broker listener.
	Listener func() (name string, addr net.Addr)
	// Clustered is false for a broker that can have no peers. It believes nobody who speaks for another user.
	Clustered bool
	Logger    *slog.Logger
}

// Registry holds the questions that this broker answers.
type Registry struct {
	config    Config
	throttles throttles

	mu      sync.RWMutex
	answers map[string]answer
}

// New returns a registry without questions.
func New(c Config) *Registry {
	r := &Registry{config: c, answers: make(map[string]answer)}
	AnswerWaiting(r, forwardRequest, r.serveForwarded)
	return r
}

// Question names a question, and gives the types of its parameters and of its answer.
type Question[In, Out any] = protocol.Question[In, Out]

// answer is the function that answers one question, in two forms.
type answer struct {
	typed any // func(context.Context, api.Request, In) (Out, error)
	// encoded is nil if the question cannot arrive on a connection.
	encoded func(ctx context.Context, req api.Request, in []byte) (out []byte, err error)
}

// Answer makes f answer a question. The time that f takes counts against the user's request quota.
//
// f must check the sender's rights, and must expect any parameters, since every client can ask. It should not wait
// for records: a broker has only cluster.MaxRequests questions in flight to each other broker.
func Answer[In, Out any](r *Registry, q Question[In, Out], f func(context.Context, api.Request, In) (Out, error)) {
	AnswerWaiting(r, q, func(ctx context.Context, req api.Request, in In) (Out, error) {
		if r.config.Quotas.Any(quota.Request) {
			defer func(began time.Time) { r.charge(req, quota.Request, 100*time.Since(began).Seconds()) }(time.Now())
		}
		return f(ctx, req, in)
	})
}

// AnswerWaiting is Answer for a function that mostly waits, for example for the answers of other brokers. Its time
// counts against no quota.
func AnswerWaiting[In, Out any](
	r *Registry, q Question[In, Out], f func(context.Context, api.Request, In) (Out, error),
) {
	r.set(string(q), answer{f, func(ctx context.Context, req api.Request, body []byte) ([]byte, error) {
		var in In
		if err := json.Unmarshal(body, &in); err != nil {
			return nil, kafkaerr.New(kerr.InvalidRequest, "cannot read the parameters of %s: %v", q, err)
		}
		out, err := f(ctx, req, in)
		if err != nil {
			return nil, err
		}
		return protocol.EncodeAnswer(out)
	}})
}

func (r *Registry) set(name string, a answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers[name] = a
}

// get returns the zero answer for an unknown name.
func (r *Registry) get(name string) answer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.answers[name]
}

// AnswerBrokers is AnswerWaiting for a question that needs CLUSTER_ACTION.
func AnswerBrokers[In, Out any](r *Registry, q Question[In, Out], f func(context.Context, In) (Out, error)) {
	AnswerWaiting(r, q, func(ctx context.Context, req api.Request, in In) (none Out, err error) {
		if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
			return none, err
		}
		return f(ctx, in)
	})
}

// AnswerLocally is Answer for a question that only this broker puts to itself. To clients and to other brokers it is
// unknown.
func AnswerLocally[In, Out any](
	r *Registry, q Question[In, Out], f func(context.Context, api.Request, In) (Out, error),
) {
	Answer(r, q, f)
	r.set(string(q), answer{typed: r.get(string(q)).typed})
}

// ChargeFetch counts bytes of records that an answer has read against the sender's fetch quota.
func (r *Registry) ChargeFetch(req api.Request, bytes int64) {
	r.charge(req, quota.Consume, float64(bytes))
}

func (r *Registry) charge(req api.Request, kind quota.Kind, amount float64) {
	if req.FromBroker {
		return
	}
	delay := r.config.Quotas.Use(kind, req.Principal.Name, req.ClientID, amount, time.Now())
	req.CountThrottle(kind, delay)
	r.throttles.extend(client{req.Principal.Name, req.ClientID}, delay)
}

func (r *Registry) unknown(name string) error {
	return kafkaerr.New(kerr.UnsupportedVersion, "broker %d does not know the question %.100q; upgrade it",
		r.config.Cluster.Snapshot().Self, name)
}
