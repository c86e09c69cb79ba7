package debug

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/internal/protocol"
)

var errUnsupported = errors.New("the broker runs Apache Kafka or an older gregor")

// collector fills a bundle.
type collector struct {
	session *admin.Session
	bundle  *bundle
	cpu     time.Duration
}

// node is a broker, with its folder in the archive.
type node struct {
	*kgo.Broker
	folder string
	id     string // empty for a bootstrap server
}

// source returns the content of one file.
type source func(context.Context) (any, error)

// add gives each file the whole --timeout, so that one request that hangs does not cost the others.
func (c collector) add(ctx context.Context, name string, read source) {
	ctx, cancel := context.WithTimeout(ctx, c.session.Connection.Timeout+c.cpu)
	defer cancel()
	content, err := read(ctx)
	c.bundle.add(name, content, c.explain(err))
}

func (c collector) explain(err error) error {
	switch {
	case errors.Is(err, question.ErrNotGregor), errors.Is(err, kerr.UnsupportedVersion):
		return errUnsupported
	case errors.Is(err, context.Canceled):
		return errors.New("the command was interrupted")
	}
	return c.session.Connection.Explain(err)
}

func (c collector) collect(ctx context.Context) {
	c.add(ctx, "cluster-status.json", func(ctx context.Context) (any, error) { return cluster.Status(ctx, c.session) })
	metadata, err := admin.Within(ctx, c.session, func(ctx context.Context) (*topology.Cluster, error) {
		return topology.Survey(ctx, c.session)
	})
	c.bundle.add("metadata.json", metadata, c.explain(err))
	metadata = cmp.Or(metadata, &topology.Cluster{})
	nodes := c.findNodes(ctx, metadata)
	c.add(ctx, "topic-settings.json", settings(nodes[0], kmsg.ConfigResourceTypeTopic, metadata.Topics()...))
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() { c.node(ctx, n) })
	}
	all.Wait()
}

// findNodes returns the brokers that respond, and notes the others as missing. If none responds at its advertised
// address, it returns the bootstrap servers.
func (c collector) findNodes(ctx context.Context, metadata *topology.Cluster) (nodes []node) {
	folder := func(id int32) string { return fmt.Sprintf("broker-%d/", id) }
	for _, b := range metadata.Brokers {
		if b.State == topology.Up {
			nodes = append(nodes, node{c.session.Client.Broker(int(b.ID)), folder(b.ID), fmt.Sprint(b.ID)})
		} else {
			c.bundle.add(folder(b.ID), nil, fmt.Errorf("the broker is %s; add its log to the report", b.State))
		}
	}
	quorum, _ := metadata.ReadQuorum(ctx, c.session) // the status has warned of a failure
	for _, m := range cmp.Or(quorum, &topology.Quorum{}).Members {
		if _, known := metadata.Broker(m.ID); !known {
			c.bundle.add(folder(m.ID), nil, errors.New("the node is not a registered broker; add its log to the report"))
		}
	}
	if len(nodes) == 0 {
		for i, seed := range c.session.Client.SeedBrokers() {
			nodes = append(nodes, node{Broker: seed, folder: fmt.Sprintf("bootstrap-%d/", i+1)})
		}
	}
	return nodes
}

// node begins with what needs none of the broker's locks, since the fault may be that one of them is stuck.
func (c collector) node(ctx context.Context, n node) {
	c.add(ctx, n.folder+"warnings.log", ask(n, protocol.DebugWarnings, struct{}{}))
	c.profiles(ctx, n)
	c.add(ctx, n.folder+"status.json", status(n))
	c.add(ctx, n.folder+"settings.json", settings(n, kmsg.ConfigResourceTypeBroker, n.id))
	c.add(ctx, n.folder+"metrics.txt", ask(n, protocol.DebugMetrics, struct{}{}))
}

// profiles asks only for the binary format, which has function names and counts, but nothing from the broker's memory.
func (c collector) profiles(ctx context.Context, n node) {
	profile := func(name string, d time.Duration) source {
		return ask(n, protocol.DebugProfile, protocol.ProfileRequest{Name: name, Millis: d.Milliseconds()})
	}
	goroutines, err := admin.Within(ctx, c.session, profile("goroutine", 0))
	if err != nil { // the others would fail for the same reason
		c.bundle.add(n.folder+"*.pprof", nil, c.explain(err))
		return
	}
	c.bundle.add(n.folder+"goroutine.pprof", goroutines, nil)
	c.add(ctx, n.folder+"heap.pprof", profile("heap", 0))
	if c.cpu > 0 {
		c.add(ctx, n.folder+"cpu.pprof", profile("cpu", c.cpu))
	}
}
