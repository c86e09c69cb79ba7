package metamove

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// ErrConflict is a target that says something else.
var ErrConflict = errors.New("the target has other metadata")

// ErrNoCluster is a source without a cluster.
var ErrNoCluster = errors.New("there is no metadata to be moved")

// Plan is what is to be written into a target.
type Plan struct {
	ClusterID string
	Topics    int
	// Create are nodes that the target does not have, parents first. Set are those that it has without content, with a number that is to grow, or from an
	// older state of the source.
	Create, Set []Node
	// Delete are those of a target that was moved away, or of a run that was cut short, which there are no more, children first.
	Delete []string
	// Same are those that are there already.
	Same int
	// Unmark says that the target was itself moved away, and is the one that counts from now on.
	Unmark bool
	// Resumed says that a run from the same source was cut short, which this one ends.
	Resumed bool
	// Done says that the move was made before, to the end, and there is nothing to do.
	Done bool

	nodes []Node // the source's
	ids   int32  // that the target is to count as generated
}

// Changes is how many nodes of the target change.
func (p *Plan) Changes() int { return len(p.Create) + len(p.Set) + len(p.Delete) }

// count finds out what is moved.
func (p *Plan) count() (err error) {
	for _, n := range p.nodes {
		if strings.HasPrefix(n.Path, meta.TopicsPath+"/") && strings.Count(n.Path, "/") == 3 {
			p.Topics++
		}
		if n.Path == meta.ClusterIDPath {
			if p.ClusterID, err = meta.DecodeClusterID(n.Data); err != nil {
				return err
			}
		}
	}
	if p.ClusterID == "" {
		return ErrNoCluster
	}
	return nil
}

// sameCluster refuses a target of another cluster, also where it may be overwritten.
func (p *Plan) sameCluster(ctx context.Context, target meta.Tree) error {
	data, _, err := target.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		return nil
	}
	if err != nil {
		return err
	}
	if id, err := meta.DecodeClusterID(data); err != nil || id != p.ClusterID {
		return fmt.Errorf("%w: it is of cluster %s, not %s", ErrConflict, id, p.ClusterID)
	}
	return nil
}

// compare compares the nodes with a target. An ErrConflict names the first that the target has with other content.
func (p *Plan) compare(ctx context.Context, target meta.Tree) error {
	to, err := Moved(ctx, target)
	if err != nil {
		return err
	}
	p.Unmark = to != ""
	if err := p.strangers(ctx, target); err != nil {
		return err
	}
	there := make([]Node, len(p.nodes))
	missing := make([]bool, len(p.nodes))
	err = controller.InParallel(len(p.nodes), func(i int) error {
		data, _, err := target.Get(ctx, p.nodes[i].Path)
		missing[i] = errors.Is(err, meta.ErrNoNode)
		if missing[i] {
			return nil
		}
		there[i] = Node{p.nodes[i].Path, data}
		return err
	})
	if err != nil {
		return err
	}
	var conflicts []string
	for i, n := range p.nodes {
		switch {
		case missing[i]:
			p.Create = append(p.Create, n)
		case bytes.Equal(n.Data, there[i].Data) || n.Path == meta.BrokerSequencePath: // whose version counts, not what it holds
			p.Same++
		case p.Unmark || len(there[i].Data) == 0 || grows(n, there[i]):
			p.Set = append(p.Set, n)
		case grows(there[i], n):
			p.Same++
		case p.Resumed: // it was empty or the same before that run, and the source has gone on
			p.Set = append(p.Set, n)
		case meta.MayHoldSecrets(n.Path):
			conflicts = append(conflicts, n.Path+" differs")
		default:
			conflicts = append(conflicts, fmt.Sprintf("%s is %.100q and would be %.100q", n.Path, there[i].Data, n.Data))
		}
	}
	if len(conflicts) > 0 {
		return fmt.Errorf("%w: %d nodes differ: %s", ErrConflict, len(conflicts), strings.Join(conflicts[:min(len(conflicts), 3)], "; "))
	}
	return nil
}

// grows says that a node is one whose number may only grow, and does.
func grows(to, from Node) bool {
	switch to.Path {
	case meta.ControllerEpochPath:
		a, errA := meta.DecodeEpoch(from.Data)
		b, errB := meta.DecodeEpoch(to.Data)
		return errA == nil && errB == nil && b > a
	case meta.ProducerIDBlockPath:
		a, errA := meta.DecodeProducerIDBlock(from.Data)
		b, errB := meta.DecodeProducerIDBlock(to.Data)
		return errA == nil && errB == nil && b.End > a.End
	}
	return false
}

// Limits of one step: ZooKeeper takes 1 MiB (jute.maxbuffer).
const (
	stepOps   = 500
	stepBytes = 256 << 10
)

// write writes all nodes: in one step when the target takes that, else the cluster's id last.
func (p *Plan) write(ctx context.Context, target meta.Tree, oneStep bool) error {
	var ops []meta.Op
	size := 0
	flush := func() error {
		if len(ops) == 0 {
			return nil
		}
		err := target.Multi(ctx, ops...)
		ops, size = nil, 0
		return err
	}
	add := func(op meta.Op) error {
		more := len(op.Path()) + len(op.Data())
		if !oneStep && (len(ops) == stepOps || size+more > stepBytes) { // a large node has a step of its own
			if err := flush(); err != nil {
				return err
			}
		}
		ops = append(ops, op)
		size += more
		return nil
	}
	for _, path := range p.Delete {
		if err := add(meta.DeleteOp(path, meta.AnyVersion)); err != nil {
			return err
		}
	}
	var last []meta.Op // the cluster's id makes it a cluster
	for _, n := range p.Create {
		op := meta.CreateOp(n.Path, n.Data, meta.Persistent)
		if n.Path == meta.ClusterIDPath {
			last = append(last, op)
		} else if err := add(op); err != nil {
			return err
		}
	}
	for _, n := range p.Set {
		if err := add(meta.SetOp(n.Path, n.Data, meta.AnyVersion)); err != nil {
			return err
		}
	}
	for range p.ids {
		if err := add(meta.SetOp(meta.BrokerSequencePath, nil, meta.AnyVersion)); err != nil {
			return err
		}
	}
	if !oneStep {
		if err := flush(); err != nil {
			return err
		}
	}
	ops = append(ops, last...)
	return flush()
}
