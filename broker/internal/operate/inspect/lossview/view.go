package lossview

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const (
	reviewInterval = 2 * time.Second
	pruneInterval  = time.Hour
	// readersTime is for how long the groups of a topic are remembered, since finding them visits every group.
	readersTime = time.Minute
	// maxTopics is how many topics get a problem of their own. A power cut can concern all of them.
	maxTopics = 10
)

// Config is what a View needs. All fields are required.
type Config struct {
	Tree      meta.Tree
	Catalog   *replica.Catalog
	Cluster   *cluster.Cache
	Now       func() time.Time
	Positions lostend.Positions
	// HasACLs says that a user who may see a topic's problems may lack the right to see its groups.
	HasACLs bool
}

// View is safe for concurrent use.
type View struct {
	config  Config
	reports *lostend.Reports
	latest  health.Latest

	reviewing   sync.Mutex
	readers     []lostend.Position
	readersOf   []string
	readersRead time.Time
}

// New returns a view, and makes r answer its question.
func New(r *relay.Registry, c Config) *View {
	v := &View{config: c, reports: &lostend.Reports{Tree: c.Tree, Catalog: c.Catalog, Now: c.Now}}
	relay.AnswerLocally(r, askLosses, v.answer)
	return v
}

// Start keeps Problems up to date, and removes from the metadata what is not needed any more.
func (v *View) Start(supervisor *jobs.Supervisor) (stop func()) {
	spec := jobs.Spec{
		Symptom: "the reports of lost records cannot be read or removed", Fix: jobs.FixMetadata, Quiet: jobs.ClusterGrace,
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { supervisor.Job(spec).Run(ctx, jobs.Schedule{Every: reviewInterval}, v.Review) })
	running.Go(func() { supervisor.Job(spec).Run(ctx, jobs.Every(pruneInterval), v.prune) })
	return func() {
		cancel()
		running.Wait()
	}
}

// Problems returns the losses of the last day, if this broker is the controller.
func (v *View) Problems() []problem.Problem { return v.latest.Problems() }

func (v *View) isController() bool {
	live := v.config.Cluster.Snapshot()
	return live.Controller == live.Self
}

func (v *View) prune(ctx context.Context) error {
	if !v.isController() {
		return nil
	}
	return lostend.PruneBounds(ctx, v.config.Tree, v.config.Catalog)
}

// Review updates Problems, and deletes the reports that have expired.
func (v *View) Review(ctx context.Context) error {
	v.reviewing.Lock()
	defer v.reviewing.Unlock()
	if !v.isController() {
		v.latest.Set(nil)
		return nil
	}
	current, expired, err := v.reports.Read(ctx)
	if err != nil {
		return err
	}
	byTopic := groupByTopic(current)
	topics := slices.Sorted(maps.Keys(byTopic))
	readers := v.recentReaders(ctx, topics)
	shown := mostUrgent(topics, readers)
	var problems []problem.Problem
	for _, topic := range shown {
		problems = append(problems, v.problemOf(byTopic[topic], groupsOf(byTopic[topic], readers)))
	}
	if more := len(topics) - len(shown); more > 0 {
		problems = append(problems, problem.Problem{
			Kind: problem.RecordsLost, Cause: prose.Count(more, "more topic") + " may have lost records",
			Fix: "list them", Command: decision.Command(problem.RecordsLost.Name),
		})
	}
	v.latest.Set(problems)
	return v.reports.Delete(ctx, expired)
}

func (v *View) recentReaders(ctx context.Context, topics []string) []lostend.Position {
	if len(topics) > 0 && (!slices.Equal(topics, v.readersOf) || time.Since(v.readersRead) > readersTime) {
		var complete bool
		v.readers, complete = v.config.Positions(ctx, topics)
		if complete {
			v.readersOf, v.readersRead = topics, time.Now()
		}
	}
	return v.readers
}

// mostUrgent returns the topics that get a problem of their own. Those that groups read come first.
func mostUrgent(topics []string, readers []lostend.Position) []string {
	read := map[string]bool{}
	for _, at := range readers {
		read[at.Topic] = true
	}
	first := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !read[topic] })
	rest := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return read[topic] })
	return slices.Concat(first, rest)[:min(len(topics), maxTopics)]
}

func groupByTopic(reports []lostend.Report) map[string][]lostend.Report {
	byTopic := map[string][]lostend.Report{}
	for _, r := range reports {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	return byTopic
}

// problemOf describes the reports of one topic by the newest.
func (v *View) problemOf(reports []lostend.Report, groups []string) problem.Problem {
	r := reports[len(reports)-1]
	p := problem.Problem{Kind: problem.RecordsLost, Subject: problem.Topic(r.Topic), Cause: describe(r)}
	if len(reports) > 1 {
		p.Cause += ", and the topic has " + prose.Count(len(reports)-1, "more such report")
	}
	switch {
	case len(groups) == 0:
	case v.config.HasACLs:
		p.Detail = p.Advice.Addf("it concerns %s; for the names, run %s",
			prose.Count(len(groups), "group"), advice.Command("explain topic", advice.Operand(r.Topic)))
	default:
		p.Detail = "it concerns " + nameGroups(groups)
	}
	p.Fix = "check what was written just before that, produce it again, and then clear this report"
	if systemtopic.IsInternal(r.Topic) {
		p.Fix = "expect the coordinators to have older state, so that groups may get records again; then clear this report"
	}
	p.Command = advice.Command("repair", problem.RecordsLost.Name, "--topic="+r.Topic)
	if r.Cause == lostend.BehindBackup {
		p.Fix = "restore them into a new topic while the backup still has them"
		p.Command = advice.Command("backup restore",
			"--topic="+r.Topic, "--as="+r.Topic+"-before", "--at", formatTime(r.Moment))
	}
	return p
}

// Items is the decision.Source of the reports, with one item for each topic.
func (v *View) Items(ctx context.Context) (items []decision.Item, _ error) {
	if !v.isController() {
		return nil, nil
	}
	current, _, err := v.reports.Read(ctx)
	byTopic := groupByTopic(current)
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		reports := byTopic[topic]
		p := v.problemOf(reports, nil)
		accept := decision.Choice{
			Name: "accept", Effect: "clear this report; no record or offset changes",
			Do: func(ctx context.Context, _ relay.Caller) error { return v.accept(ctx, reports) },
		}
		remedy := decision.Advice(p.Fix)
		if reports[len(reports)-1].Cause == lostend.BehindBackup {
			remedy = decision.Advicef("%s: %s", p.Fix, p.Command)
		}
		items = append(items, decision.Item{
			Topic: topic, Stake: p.Cause, Choices: []decision.Choice{remedy, accept},
		})
	}
	return items, err
}

func (v *View) accept(ctx context.Context, reports []lostend.Report) error {
	if err := v.reports.Delete(ctx, reports); err != nil {
		return err
	}
	_ = v.Review(ctx) // for the user's next command; the job reports a failure
	return nil
}
