package owner

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// A drill is a broker that gregor backup restore --read-only has made. It reads the store of a cluster that may still
// run.

// ErrReadOnly is the result of every change that a drill tries.
var ErrReadOnly = fmt.Errorf("%w: this broker was restored with --read-only", objectstore.ErrRejected)

// DrillRecord returns the content of Node for a drill. Its token owns no store, so releases that know no drills refuse
// to start.
func DrillRecord() []byte {
	r := record{Token: rand.Text(), Marker: markerPrefix + "of-a-drill", ReadOnly: true}
	return r.encode()
}

// IsDrill reports whether a tree has a DrillRecord.
func IsDrill(ctx context.Context, tree meta.Tree) (bool, error) {
	data, _, err := tree.Get(ctx, Node)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return false, fmt.Errorf("reading %s in the metadata: %w", Node, err)
	}
	var r record
	return json.Unmarshal(data, &r) == nil && r.ReadOnly, nil
}

// CheckDrill refuses the settings that would lead to the live cluster if they were copied from there.
func CheckDrill(conf *config.Server) error {
	if conf.InCluster() {
		return errors.New("a restore with --read-only makes a single broker, which must not meet the nodes of the live " +
			"cluster; leave out --cluster, gregor.cluster and zookeeper.connect, or write new settings with " +
			"gregor security init")
	}
	for _, a := range conf.Advertised {
		ownPort := a.Port == 0 || slices.ContainsFunc(conf.Listeners, func(l config.Listener) bool { return l.Port == a.Port })
		if !ownPort || a.Host != "" && !a.IsLoopback() {
			return fmt.Errorf("advertised.listeners has %s, which could send the clients of a broker that is restored "+
				"with --read-only to the live cluster; remove that setting", a)
		}
	}
	return nil
}

// ReadOnly reports whether this broker is a drill.
func (g *Guard) ReadOnly() bool { return g.c.ReadOnly }
