package simulation

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"gregor/internal/testkit/apptest"
	"gregor/log/batch"
)

const (
	loginPort    = 9093
	registryPort = 8081
	// dialTimeout is that of franz-go's own dialer.
	dialTimeout = 10 * time.Second
)

func (w *world) applicationOptions() apptest.Options {
	return apptest.Options{
		Seed: w.options.Seed, Pace: maxPause / 2, Batch: 1, MoveTime: 30 * time.Second, Timeout: 90 * time.Second,
		Tiered: true, Dial: w.dial, Logf: w.journal.printf,
	}
}

// dial connects from the machine of the clients, which needs no name server.
func (w *world) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return w.dialNode(ctx, network, net.JoinHostPort(w.network.Address(host).String(), port))
}

// applicationSettings returns what a node needs for the application.
func (r *run) applicationSettings(n *node) map[string]string {
	listeners := func(host string) string {
		return fmt.Sprintf("PLAINTEXT://%s:%d,SASL_PLAINTEXT://%[1]s:%[3]d", host, port, loginPort)
	}
	settings := r.applicationOptions().BrokerSettings()
	maps.Copy(settings, map[string]string{
		"listeners":                    listeners(""),
		"advertised.listeners":         listeners(n.name()),
		"default.replication.factor":   fmt.Sprint(r.replicas()),
		"gregor.registry.listener":     fmt.Sprint("0.0.0.0:", registryPort),
		"gregor.http.behind.tls.proxy": "true",
	})
	return settings
}

func (r *run) addresses() (c apptest.Cluster) {
	for _, n := range r.nodes {
		c.Servers = append(c.Servers, fmt.Sprint(n.name(), ":", loginPort))
		c.OperatorServers = append(c.OperatorServers, n.address())
	}
	return c
}

// startWithApplication starts the first cluster of a world, and the application on it.
func (w *world) startWithApplication(nodes int) *run {
	r := w.startCluster(nodes)
	w.check(w.app.Install(w.ctx, r.addresses()))
	r.startApplication()
	return r
}

// startApplication starts the application on this cluster, and checks it.
func (r *run) startApplication() {
	r.journal.printf("start the application on %v", r.nodeIDs())
	r.check(r.app.Start(r.ctx, r.addresses()))
	r.checkApplication()
	r.awaitWhole(recoveryTime)
}

// checkApplication fails the run if an invariant is broken, and adds whether the cluster has said so.
func (w *world) checkApplication() { w.checkApplicationIn(everything) }

func (w *world) checkApplicationIn(s scope) {
	if w.app == nil || w.ctx.Err() != nil {
		return
	}
	check := w.app.CheckNew
	if s == everything {
		check = w.app.Check
	}
	violation := check(w.ctx)
	if violation == nil {
		return
	}
	problems, err := w.app.Explain(w.ctx, violation)
	if err != nil {
		w.failf("%w; %w", violation, err)
		return
	}
	w.result.Reported = problems
	w.failf("%w; health reports %q", violation, problems)
}

// offloaded reports whether offset 0 of the tiered topic has left all disks.
func (r *run) offloaded() bool {
	return !slices.ContainsFunc(r.nodes, func(n *node) bool {
		log, _ := n.read(&partition{topic: apptest.Ledger}) // not every node has a replica
		first, err := batch.ReadHeader(log)
		return err == nil && first.BaseOffset == 0
	})
}
