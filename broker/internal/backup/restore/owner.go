package restore

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/tiered/owner"
)

// checkOwner refuses the bucket of a cluster that may still run, also if its backups fail or are turned off. ownID is
// the cluster of an interrupted restore, or empty.
func (p *plan) checkOwner(ctx context.Context, ownID string) (owner.Ownership, error) {
	asked := time.Now()
	o, err := owner.Inspect(ctx, p.store, p.Settings.RemoteStore)
	if err != nil || p.Force || p.ReadOnly || ownID != "" && o.ClusterID == ownID {
		return o, err
	}
	// For the backup, the time of the plan counts, because the question may have been open for long.
	old := p.newest
	if asked.After(o.AliveUntil) && p.made.After(old.AliveUntil) {
		return o, nil
	}
	if hasStopped(old, o) {
		return o, nil
	}
	return o, aliveError{cmp.Or(o.ClusterID, old.ClusterID), later(o.LastSeen, old.Time), later(o.AliveUntil, old.AliveUntil)}
}

// aliveError is a bucket whose owner may still run.
type aliveError struct {
	clusterID   string
	seen, until time.Time
}

func (e aliveError) Error() string {
	return fmt.Sprintf("cluster %s used this bucket at %s and may still run; stop it for good, and then add --force or "+
		"wait until %s. For a drill, add --read-only. Of a new cluster, only one node is restored",
		e.clusterID, moment(e.seen), moment(e.until))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// drillTree returns the metadata of a broker that only reads the bucket.
func (p *plan) drillTree() backup.Tree {
	tree := p.newTree(nil)
	delete(tree, backup.NumberNode)
	tree[owner.Node] = owner.DrillRecord()
	return tree
}
