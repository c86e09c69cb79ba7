package broker

import (
	"context"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/replication/lostend"
)

// shortLogsWait is how long a start waits for delayed leaderships that come no further. They then depend on something
// else, such as the coordinators on brokers that are starting too.
const shortLogsWait = time.Second

// findShortLogs keeps the logs that may have lost their ends from leading, before anything can write to them.
func (b *instance) findShortLogs(context.Context, *services) error {
	c := lostend.Config{
		Replicas: b.replicas, Dirs: b.store.Dirs, Tree: b.store.Tree, FS: b.fs, DataDir: b.store.DataDir(),
		LastRun: b.store.LastRun, Settings: b.settings.Current,
		BootID: b.bootID(), Missing: b.store.MissingLogs, InCluster: b.conf.InCluster(),
		StartMoved: b.maintenance.StartMoved, Jobs: b.jobs, Logger: b.logger, Now: b.clock.Stamp,
	}
	b.life.lostEnds = lostend.Open(c)
	b.testHook.Visit(&b.life.lostEnds)
	return nil
}

func (b *instance) bootID() lostend.BootID {
	id := lostend.MachineBootID()
	b.testHook.Visit(&id)
	return id
}

// continueShortLogs lets those logs lead, and from then on the replicas that are elected uncleanly.
func (b *instance) continueShortLogs(_ context.Context, s *services) error {
	b.onStop(b.life.lostEnds.Start(s.inspection.backlog.Reached))
	return nil
}

// awaitShortLogs follows joinCluster, in which a node may be elected, as after the recovery of its quorum.
func (b *instance) awaitShortLogs(ctx context.Context, _ *services) error {
	b.life.lostEnds.AwaitLeaders(ctx, shortLogsWait)
	return nil
}

// viewLosses tells the operator of the logs that have lost their ends. serve starts the view.
func (b *instance) viewLosses(s *services, questions *relay.Registry) *lossview.View {
	view := lossview.New(questions, lossview.Config{
		Tree: b.store.Tree, Catalog: b.replicas.Catalog(), Cluster: b.cluster, Now: b.clock.Earliest,
		Positions: s.inspection.backlog.Positions, HasACLs: s.acls != nil,
	})
	b.checks.Add(view.Problems)
	b.testHook.Visit(&view)
	return view
}
