package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/diskapi"
	"gregor/internal/protocol/placement"
)

// The verdicts.
const (
	healthy     = "healthy"
	impaired    = "impaired"
	degraded    = "degraded"
	unavailable = "unavailable"
)

// status lists each partition under the worst of its problems only.
type status struct {
	Verdict         string               `json:"verdict"`
	Problems        []string             `json:"problems"`
	Warnings        []string             `json:"warnings,omitempty"`
	Notes           []string             `json:"notes,omitempty"`
	ClusterID       string               `json:"cluster_id"`
	Controller      *int32               `json:"controller"`
	Brokers         []brokerStatus       `json:"brokers"`
	Quorum          *topology.Quorum     `json:"quorum"`
	Partitions      int                  `json:"partitions"`
	Offline         []topology.Partition `json:"offline_partitions"`
	UnderMinISR     []topology.Partition `json:"under_min_isr_partitions"`
	UnderReplicated []topology.Partition `json:"under_replicated_partitions"`
	Unreplicated    int                  `json:"partitions_with_one_replica"`
	NotPreferred    int                  `json:"partitions_without_preferred_leader"`
	Reassignments   []moveStatus         `json:"reassignments"`
	ThrottledTopics []string             `json:"throttled_topics"`
	Automatic       *automatic           `json:"automatic_moves,omitempty"`
	List            problem.List         `json:"problem_list"`

	view    *problem.Cluster
	verdict problem.Verdict // has Problems, Warnings and Notes with their commands
}

type brokerStatus struct {
	topology.Broker
	Bytes   *inventory.Size  `json:"bytes"`
	Release *string          `json:"release"`
	LogDirs []diskapi.LogDir `json:"log_dirs"`
}

type moveStatus struct {
	placement.Move
	Copied inventory.Size `json:"copied_bytes"`
	Total  inventory.Size `json:"total_bytes"`
}

func statusCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:        "status",
		Aliases:    []string{"describe"},
		SuggestFor: []string{"show", "list", "info", "health"},
		Short:      "Show brokers, disks, the quorum, replication problems and moves in progress",
		Long: `Ends with a verdict, and exits with 0 only for the first two of these:

  healthy      every broker and voter is up and every replica is in sync
  impaired     the same, but a warning names stalled work, another fault, or a
               node or rack whose loss would stop writes
  degraded     a broker, a voter, the controller, a replica or records are
               missing, or a disk takes no writes
  unavailable  a partition has no running leader or too few replicas for
               acks=all, or the quorum has no leader

Replicas that a move is still adding do not count as missing.

The outlook of a disk says where it will level off if the topics keep their
rates and retention, or when it will be full and which topics fill it.`,
		Example: `  gregor cluster status
  gregor cluster status --format json | jq -r .verdict`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		PreRun:            func(*cobra.Command, []string) { s.ClientOptions = question.ClientOptions() },
		RunE: s.Run(func(ctx context.Context, _ []string) error {
			st, err := readStatus(ctx, s)
			if err != nil {
				return err
			}
			if err := s.Print(st, st.show); err != nil || len(st.Problems) == 0 {
				return err
			}
			return advice.Errorf("the cluster is %s\n%s", st.Verdict, advice.Join(st.verdict.Failures, "\n"))
		}),
	}
}

// readStatus needs only metadata. It does without the rest, because a cluster in trouble is the one that people look at.
func readStatus(ctx context.Context, s *admin.Session) (*status, error) {
	c, err := topology.Survey(ctx, s)
	if err != nil {
		return nil, err
	}
	ctx = context.WithoutCancel(ctx) // each of the following has a limit of its own
	var (
		requests  sync.WaitGroup
		reported  []problem.Problem
		described []diskapi.Broker
	)
	requests.Go(func() { reported = askProblems(ctx, s, c) })
	requests.Go(func() { described = describeBrokers(ctx, s, c) })
	settings := bestEffort(ctx, s, changes.MinISRKey+" is", func(ctx context.Context) (map[string]changes.Replication, error) {
		return c.Settings(ctx, s)
	})
	requests.Wait()
	sizes := c.Usage(ctx, s, nil).Sizes
	if len(sizes) == 0 && len(c.Running()) > 0 {
		s.Warnf("the sizes are unknown: no broker has described its log directories")
	}
	c.ReadEligible(ctx, s)

	// What needs the quorum or the controller comes last, because it may hold up other requests on its connection.
	quorum := bestEffort(ctx, s, "the state of the quorum is", func(ctx context.Context) (*topology.Quorum, error) {
		return c.ReadQuorum(ctx, s)
	})
	if quorum.CheckLeader() != nil && len(quorum.AwayVoters()) > 0 {
		reported = append(reported, askAbsent(ctx, s, c)...)
	}
	var moves []placement.Move
	var auto *automatic
	if c.IsUp(c.Controller) && quorum.CheckLeader() == nil {
		moves = bestEffort(ctx, s, "the moves in progress are", func(ctx context.Context) ([]placement.Move, error) {
			return changes.MovesInProgress(ctx, s.Transport())
		})
		auto = readAutomatic(ctx, s, c.Controller)
	}
	st := assess(c, quorum, moves, settings, sizes)
	st.addDescriptions(described)
	st.addAutomatic(auto)
	st.judge(reported)
	return st, nil
}

// bestEffort turns a failure of read into a warning that begins with subject.
func bestEffort[T any](ctx context.Context, s *admin.Session, subject string, read func(context.Context) (T, error)) T {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	result, err := read(ctx)
	if err != nil {
		s.Warnf("%s unknown: %v", subject, s.Connection.Explain(err))
	}
	return result
}

func assess(
	c *topology.Cluster, quorum *topology.Quorum, moves []placement.Move, settings map[string]changes.Replication,
	sizes placement.Sizes,
) *status {
	none := []topology.Partition{}
	st := &status{
		ClusterID: c.ID, Partitions: len(c.Partitions), Offline: none, UnderMinISR: none, UnderReplicated: none,
		Reassignments: []moveStatus{}, ThrottledTopics: append([]string{}, changes.Throttled(settings)...), Quorum: quorum,
	}
	st.view = viewOf(c)
	st.view.Quorum = quorum.State(true)
	if c.Controller >= 0 {
		st.Controller = &c.Controller
	}
	for _, b := range c.Brokers {
		st.Brokers = append(st.Brokers, brokerStatus{Broker: b, Bytes: totalSize(sizes[b.ID])})
	}
	before := map[placement.ID]int{} // the replication factor of the partitions that are moving
	for _, m := range moves {
		copied, total := sizes.Progress(m)
		st.Reassignments = append(st.Reassignments, moveStatus{m, inventory.Size(copied), inventory.Size(total)})
		before[m.ID] = len(m.From)
	}
	for _, p := range c.Partitions {
		switch st.view.Add(problem.Partition{
			Topic: p.Topic, Index: p.ID.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR,
			Electable: slices.Concat(p.ISR, p.ELR),
			Factor:    cmp.Or(before[p.ID], len(p.Replicas)), MinISR: settings[p.Topic].MinISR,
		}) {
		case problem.OfflinePartitions:
			st.Offline = append(st.Offline, p)
		case problem.UnderMinISR:
			st.UnderMinISR = append(st.UnderMinISR, p)
		case problem.UnderReplicated:
			st.UnderReplicated = append(st.UnderReplicated, p)
		}
		if len(p.Replicas) == 1 {
			st.Unreplicated++
		}
		if before[p.ID] == 0 && awaitsPreferredLeader(p) {
			st.NotPreferred++
		}
	}
	return st
}

func totalSize(replicas map[placement.ID]int64) *inventory.Size {
	if replicas == nil {
		return nil
	}
	var total inventory.Size
	for _, size := range replicas {
		total += inventory.Size(size)
	}
	return &total
}

func (st *status) show(p *terminal.Page) {
	p.Row("CLUSTER", "CONTROLLER", "PARTITIONS", "UNDER-REPLICATED", "UNDER-MIN-ISR", "OFFLINE")
	p.Row(st.ClusterID, st.Controller, st.Partitions, len(st.UnderReplicated), len(st.UnderMinISR), len(st.Offline))
	p.Linef("")
	p.Row("BROKER", "ADDRESS", "RACK", "STATE", "LEADERS", "REPLICAS", "SIZE", "RELEASE")
	for _, b := range st.Brokers {
		p.Row(b.ID, b.Address, b.Rack, b.State, b.Leaders, b.Replicas, b.Bytes, b.Release)
	}
	st.showDisks(p)
	if st.Quorum != nil && len(st.Quorum.Members) > 0 {
		p.Linef("")
		showQuorum(p, st.Quorum)
	}
	st.showProblems(p)
	if len(st.Reassignments) > 0 {
		p.Linef("")
		showMoves(p, st.Reassignments, st.Automatic)
	}
	p.Linef("")
	st.Automatic.show(p)
	st.showAdvice(p)
	for _, note := range st.verdict.Notes {
		p.Advicef("Note: %s", note)
	}
	for _, w := range st.verdict.Warnings {
		text, end := w.Text(), "."
		if text[len(text)-1] == "" || w.CommandFollows() { // a full stop would be copied with the command
			end = ""
		}
		p.Advicef("Warning: %s%s", text, end)
	}
	switch st.Verdict {
	case healthy:
		p.Linef("The cluster is healthy.")
	case impaired:
		p.Linef("The cluster is up, but %s.", st.List.Verdict(problem.ClusterStatus).Impairment)
	}
}

func (st *status) showProblems(page *terminal.Page) {
	type row struct {
		topology.Partition
		problem string
	}
	var rows []row
	add := func(problem string, partitions []topology.Partition) {
		// The internal topics are first in the list, and their many partitions would fill the table.
		i := max(slices.IndexFunc(partitions, func(p topology.Partition) bool { return !p.Internal }), 0)
		for _, p := range slices.Concat(partitions[i:], partitions[:i]) {
			rows = append(rows, row{p, problem})
		}
	}
	add("offline", st.Offline)
	add("under-min-isr", st.UnderMinISR)
	add("under-replicated", st.UnderReplicated)
	if len(rows) == 0 {
		return
	}
	columns := 5
	if slices.ContainsFunc(rows, func(r row) bool { return len(r.ELR)+len(r.LastKnownELR) > 0 }) {
		columns = 7
	}
	page.Linef("")
	page.Row([]any{"PARTITION", "PROBLEM", "LEADER", "REPLICAS", "ISR", "ELR", "LAST-KNOWN-ELR"}[:columns]...)
	showRows(page, rows, func(r row) placement.ID { return r.ID }, func(r row) {
		page.Row([]any{r.ID, r.problem, r.Leader, r.Replicas, r.ISR, r.ELR, r.LastKnownELR}[:columns]...)
	})
}

func showMoves(p *terminal.Page, moves []moveStatus, auto *automatic) {
	var copied, total inventory.Size
	for _, m := range moves {
		copied, total = copied+m.Copied, total+m.Total
	}
	columns := 5
	if auto.isMoving() {
		columns = 6
	}
	p.Row([]any{"PARTITION", "FROM", "TO", "COPIED", "OF", "REASON"}[:columns]...)
	showRows(p, moves, func(m moveStatus) placement.ID { return m.ID }, func(m moveStatus) {
		p.Row([]any{m.ID, m.From, m.To, m.Copied, m.Total, auto.reason(m.ID)}[:columns]...)
	})
	p.Linef("%s in progress, %v of %v copied.", terminal.Count(len(moves), "move"), copied, total)
}

// showAdvice mentions what does not count against the verdict, but is rarely intended.
func (st *status) showAdvice(p *terminal.Page) {
	isMissing := func(b brokerStatus) bool { return b.State != topology.Up }
	if st.Unreplicated > 0 && len(st.Brokers) > 1 && !slices.ContainsFunc(st.Brokers, isMissing) &&
		!st.List.Has(problem.FewReplicas) {
		p.Advicef("Only one replica: %s. Add more with %s.",
			terminal.Count(st.Unreplicated, "partition"), advice.Command("topic replicas", min(len(st.Brokers), 3)))
	}
	if st.NotPreferred > 0 {
		p.Advicef("Not on the preferred leader: %s. Move the leaders back with %s.",
			terminal.Count(st.NotPreferred, "partition"), advice.Command("cluster elect"))
	}
	if len(st.ThrottledTopics) > 0 && !st.Automatic.isMoving() { // the controller removes its own throttle
		p.Advicef("Throttled: %s. %s removes the throttle when no move is left.",
			list(st.ThrottledTopics), advice.Command("cluster wait"))
	}
}
