package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

const movingHelp = `

The command waits until the new replicas are in sync, and clients keep working
meanwhile. After Ctrl-C the moves go on; see gregor cluster wait and cancel.`

// mover is what the commands that move replicas have in common.
type mover struct {
	*admin.Session
	rate reassign.Rate

	// Set by load.
	cluster    *topology.Cluster
	brokers    []placement.Broker // those that may be given replicas
	running    []placement.Broker // also those that are being drained
	partitions []placement.Partition
	usage      changes.Usage
}

// newMover adds the flags and the help that such a command has to c.
func newMover(c *cobra.Command, s *admin.Session) *mover {
	m := &mover{Session: s}
	c.Long += movingHelp
	addThrottleFlag(c, &m.rate)
	s.Destructive(c)
	return m
}

func addThrottleFlag(c *cobra.Command, rate *reassign.Rate) {
	c.Flags().Var(rate, "throttle", "limit the copying of each broker to `RATE` per second, such as 50MB")
	_ = c.RegisterFlagCompletionFunc("throttle", cobra.NoFileCompletions) // fails only for a flag that does not exist
}

// load reads a cluster in which nothing is moving. The excluded brokers will get no replicas.
func (m *mover) load(ctx context.Context, excluded ...int32) (err error) {
	if m.cluster, err = topology.LoadForPlan(ctx, m.Session); err != nil {
		return err
	}
	running, err := changes.MovesInProgress(ctx, m.Transport())
	if err != nil {
		return err
	}
	if len(running) > 0 {
		return advice.Errorf("the cluster is still busy with %s; run %s or %s first, after %s if the moves are "+
			"automatic", terminal.Count(len(running), "move"), advice.Command("cluster wait"),
			advice.Command("cluster cancel"), advice.Command("cluster pause"))
	}
	m.usage = m.cluster.Usage(ctx, m.Session, nil)
	for _, b := range m.cluster.Brokers {
		if b.State == topology.Up {
			rack := *cmp.Or(b.Rack, new(""))
			m.running = append(m.running, placement.Broker{ID: b.ID, Rack: rack, Disk: m.usage.Disks[b.ID]})
		}
	}
	isExcluded := func(b placement.Broker) bool { return slices.Contains(excluded, b.ID) }
	m.brokers = slices.DeleteFunc(slices.Clone(m.running), isExcluded)
	if err := changes.CheckRacks(m.brokers); err != nil {
		return err
	}
	for _, p := range m.cluster.Partitions {
		p.Bytes = m.usage.Sizes.Largest(p.ID, p.Replicas)
		m.partitions = append(m.partitions, p.Partition)
	}
	return nil
}

// requireAllUp returns an error for the first broker that is not up.
func (m *mover) requireAllUp() error {
	for _, b := range m.cluster.Brokers {
		if b.State != topology.Up {
			return notUpError(m.cluster, b)
		}
	}
	return nil
}

func (m *mover) check(ctx context.Context, moves []placement.Move) error {
	partitions := make(map[placement.ID]changes.Partition)
	for _, p := range m.cluster.Partitions {
		partitions[p.ID] = changes.Partition{Leader: p.Leader, ISR: p.ISR}
	}
	err := changes.CheckMoves(ctx, m.Transport(), moves, partitions, m.cluster.Running())
	if errors.Is(err, kerr.LeaderNotAvailable) {
		return errors.New(err.Error()) // the session would replace the message by a general one
	}
	return err
}

// plannedMove is a move with the bytes that it will copy.
type plannedMove struct {
	placement.Move
	Bytes inventory.Size `json:"bytes"`
}

// change returns the Change that carries out the moves. The internal topics finish before the others start, because
// every group and transaction depends on them.
func (m *mover) change(ctx context.Context, moves []placement.Move, done string) (admin.Change, error) {
	if len(moves) == 0 {
		return admin.NothingToChange(), nil
	}
	partitions := m.cluster.ByID()
	if err := m.check(ctx, moves); err != nil {
		return admin.Change{}, err
	}
	var plan []plannedMove
	var internal, others []placement.Move
	for _, move := range moves {
		_, bytes := m.usage.Sizes.Progress(move)
		if plan = append(plan, plannedMove{move, inventory.Size(bytes)}); partitions[move.ID].Internal {
			internal = append(internal, move)
		} else {
			others = append(others, move)
		}
	}
	return admin.Change{
		Plan:         plan,
		Show:         func(p *terminal.Page) { m.show(p, plan) },
		Warnings:     append(m.usage.Warnings(moves), changes.RackWarnings(m.running, moves)...),
		Consequences: changes.MoveConsequences(moves),
		Question:     "Reassign " + terminal.Count(len(moves), "partition") + "?",
		Apply:        func(ctx context.Context) error { return reassign.Run(ctx, m.Session, m.rate, internal, others) },
		Long:         true,
		Done:         done,
	}, nil
}

func (m *mover) show(p *terminal.Page, plan []plannedMove) {
	p.Row("PARTITION", "FROM", "TO", "COPY")
	showRows(p, plan, func(move plannedMove) placement.ID { return move.ID }, func(move plannedMove) {
		p.Row(move.ID, move.From, move.To, move.Bytes)
	})

	preferred, newPreferred, newReplicas := map[int32]int{}, map[int32]int{}, map[int32]int{}
	size, newSize := map[int32]inventory.Size{}, map[int32]inventory.Size{}
	for _, partition := range m.partitions {
		preferred[partition.Replicas[0]]++
		for _, id := range partition.Replicas {
			size[id] += inventory.Size(partition.Bytes)
		}
	}
	var copies int
	var bytes inventory.Size
	for _, move := range plan {
		copies, bytes = copies+len(move.Added()), bytes+move.Bytes
		newPreferred[move.From[0]]--
		newPreferred[move.To[0]]++
		each := inventory.Size(m.usage.Sizes.Largest(move.ID, move.From))
		for _, id := range move.From {
			newReplicas[id]--
			newSize[id] -= each
		}
		for _, id := range move.To {
			newReplicas[id]++
			newSize[id] += each
		}
	}
	p.Linef("")
	p.Row("BROKER", "RACK", "REPLICAS", "AFTER", "LEADERS", "AFTER", "SIZE", "AFTER")
	for _, b := range m.cluster.Brokers {
		p.Row(b.ID, b.Rack, b.Replicas, b.Replicas+newReplicas[b.ID], preferred[b.ID], preferred[b.ID]+newPreferred[b.ID],
			size[b.ID], size[b.ID]+newSize[b.ID])
	}
	p.Linef("")
	p.Linef("%s, %s, %v to copy.", terminal.Count(len(plan), "partition"), terminal.Count(copies, "new replica"), bytes)
}
