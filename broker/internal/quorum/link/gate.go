package link

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/listeners"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/wire"
)

// GateConfig has what a Gate uses. All fields are required.
type GateConfig struct {
	Mux *rpc.Mux
	// Router serves all other requests. It gets none before wire.Server.Serve, so routes may be added until then.
	Router    *api.Router
	Quotas    *quota.Manager
	Listeners *listeners.Set
	Settings  *dynconfig.Manager
	Audit     *audit.Log
	Logger    *slog.Logger
	Now       func() time.Time
}

// Gate serves the quorum's messages and the logins that they need, from before the broker starts until after it has
// stopped. A node calls, in this order:
//
//  1. Wrap, to make its server
//  2. Listen, and then starts its quorum
//  3. SeedLogin and SetAuthorizer, once it has the metadata
//  4. listeners.Set.Open and wire.Server.Serve, which lets clients in
//  5. wire.Server.Restrict to stop serving clients, and wire.Server.Shutdown after it has left the quorum
type Gate struct {
	config   GateConfig
	listener string                     // the inter-broker listener
	early    atomic.Pointer[api.Router] // serves earlyKeys; replaced when the authorizer is
}

// earlyKeys returns the requests that are served while the broker is not.
func earlyKeys() []int16 {
	return []int16{peers.QuorumKey, kmsg.SASLHandshake.Int16(), kmsg.SASLAuthenticate.Int16()}
}

// NewGate returns a gate that does not listen yet.
func NewGate(c GateConfig) *Gate {
	g := &Gate{config: c, listener: c.Settings.Current().InterBrokerListener}
	c.Router.Add(g.route()) // so that ApiVersions lists it
	return g
}

// Wrap returns the configuration of a server with the gate in front of GateConfig.Router.
func (g *Gate) Wrap(c wire.Config) wire.Config {
	newBody := c.NewBody
	c.Handler = g
	c.Supports = func(key int16) (int16, int16, bool) { return g.router(key).Supports(key) }
	c.NewBody = func(key, version int16) kmsg.Request {
		if key == peers.QuorumKey {
			return new(peers.QuorumRequest)
		} else if newBody != nil {
			return newBody(key, version)
		}
		return nil
	}
	return c
}

// Handle implements wire.Handler.
func (g *Gate) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return g.router(req.Key).Handle(ctx, req)
}

func (g *Gate) router(key int16) *api.Router {
	if slices.Contains(earlyKeys(), key) {
		return g.early.Load()
	}
	return g.config.Router
}

// Listen binds the inter-broker listener and serves the quorum on it. It takes dynamic settings, users and ACLs from
// local, the node's own copy of the metadata, which is nil if there is none. The node id is -1 if it is not known yet.
func (g *Gate) Listen(ctx context.Context, server *wire.Server, local meta.Tree, nodeID int32) (net.Addr, error) {
	c := g.config
	if local != nil {
		if err := c.Settings.Preload(ctx, local, nodeID); err != nil {
			return nil, fmt.Errorf("reading the broker's configuration: %w", err)
		}
	}
	conf := c.Settings.Current()
	remembered, err := rememberedIn(ctx, local)
	if err != nil {
		return nil, err
	}
	// Catching up takes as long as the cluster lacks a majority, and the metadata must not be open meanwhile. The other
	// protections are checked against current metadata, because the cluster may have given them up.
	if err := remembered.For(nodeID).CheckQuorumAccess(conf); err != nil {
		return nil, err
	}
	if err := g.loadACLs(ctx, conf.Authorization, local); err != nil {
		return nil, fmt.Errorf("reading the ACLs: %w", err)
	}
	server.SetLimits(listeners.Limits(conf, c.Logger))
	c.Quotas.SetAcceptRates(listeners.AcceptRates(conf))
	addr, err := c.Listeners.OpenInterBroker(server)
	if err != nil {
		return nil, err
	}
	if err := g.loadUsers(ctx, local); err != nil {
		return nil, fmt.Errorf("reading the users: %w", err)
	}
	server.ServeOnly(earlyKeys()...)
	return addr, nil
}

func rememberedIn(ctx context.Context, local meta.Tree) (protection.State, error) {
	if local == nil {
		return protection.State{}, nil
	}
	return protection.Read(ctx, local)
}

func hasCluster(ctx context.Context, tree meta.Tree) bool {
	if tree == nil {
		return false
	}
	_, _, err := tree.Get(ctx, meta.ClusterIDPath)
	return err == nil
}

func (g *Gate) loadACLs(ctx context.Context, policy config.Authorization, local meta.Tree) error {
	if !policy.Enabled {
		g.SetAuthorizer(nil)
		return nil
	}
	if !hasCluster(ctx, local) {
		local = nil
	}
	acls, err := authorizer.Interim(ctx, &config.Server{Authorization: policy}, local, g.config.Audit)
	if err == nil {
		g.SetAuthorizer(acls)
	}
	return err
}

// SetAuthorizer replaces the ACLs that Listen has read, also for the connections that are open. Nil allows everything.
func (g *Gate) SetAuthorizer(acls api.Authorizer) {
	router := api.NewRouter(g.config.Quotas)
	router.SetAuthorizer(acls)
	router.RecognizeBrokers(func(int32) bool { return false }) // none of its requests names a broker
	router.Add(authn.Routes()...)
	router.Add(g.route())
	g.early.Store(router)
}
