package broker

import (
	"context"
	"errors"

	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/mirror/fetcher"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/sasl/tokens"
)

// ErrStarted is returned by a second Start, and by a Start after Shutdown.
var ErrStarted = errors.New("broker was started or shut down before; make a new one")

func (b *instance) Start(ctx context.Context) error {
	if !b.life.started.CompareAndSwap(false, true) {
		return ErrStarted
	}
	defer close(b.life.startEnded)
	b.listeners.Hosts().Expose(b.testHook)
	b.listeners.Watch(&b.checks)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.life.stopping, cancel)()

	s := new(services)
	for _, step := range b.startSteps() {
		if err := step(ctx, s); err != nil {
			b.closeAll(ctx, b.closeLogs)
			b.closeMonitor()
			return err
		}
	}
	return nil
}

// A step is a part of the start. It uses what the steps before it have built, and passes to onStop whatever it starts.
type step func(context.Context, *services) error

// startSteps returns the steps of the start in their order.
func (b *instance) startSteps() []step {
	return []step{
		b.readDeclared,
		b.prepareDataDir,
		b.openDiskAccounts,

		// Open the data. The monitor answers health checks during recovery, and the quorum needs the server.
		b.openMonitor,
		b.createServer,
		b.watchSecrets,
		b.openBucket,
		b.prepareRefill,
		b.openStore,
		b.checkDrill,
		b.findShortLogs,
		b.createFileWatcher,

		// Build the areas. The server takes two steps: the control plane must not change topics before the stored
		// features are known to be supported, and the server's handlers change topics through the control plane.
		b.loadServerState,
		b.startControlPlane,
		b.startServer,
		b.startSecurity,
		b.startStorage,
		b.startCoordinators,
		b.startRegistry,
		b.startTiered,
		b.startRecords,
		b.startQuorumAdmin,
		b.startReplication,
		b.startMirror,
		b.startInspection,
		b.answerRepairs,
		b.startClusterwide,

		// All routes and observers are in place, so the broker can be given partitions and requests.
		b.listen,
		b.rememberProtection,
		b.continueShortLogs,
		b.joinCluster,
		b.awaitShortLogs,
		b.startMirrorControl,
		b.startBackup,
		b.answerBackupQuestions,
		b.applyDeclared,
		b.serve,
		b.awaitDeclared,
	}
}

// services holds what one step of the start leaves for later ones, by area.
type services struct {
	server       serverParts
	controlPlane controlPlaneParts
	acls         *authorizer.Authorizer // nil unless the settings ask for an authorizer
	tokens       *tokens.Store          // nil if delegation tokens are turned off
	storage      storageParts
	coordinators coordinatorParts
	registry     *registry.Service // nil while it is off
	tiered       tieredParts
	records      recordParts
	replication  replicationParts
	mirror       *fetcher.Manager
	linkSources  *link.Sources
	inspection   inspectionParts
	declared     declaredParts
}

// listen binds the listeners. Clients can connect from here on, but their requests wait for serve.
func (b *instance) listen(ctx context.Context, s *services) error {
	if err := b.listeners.Open(ctx, b.server, b.store.Controller, b.conf.InCluster()); err != nil {
		return err
	}
	if err := s.acls.CheckSuperUsers(b.mayLogIn(s)); err != nil {
		return err
	}
	return b.openHTTP(s)
}

// serve lets requests in, and starts the background work that must wait until the broker has joined its cluster.
func (b *instance) serve(_ context.Context, s *services) error {
	s.records.delivery.Start()
	b.onStop(b.replicas.RetryFailures(b.jobs, membership.LogFailureReporter(b.store.Events)))
	b.onStop(s.storage.scrubber.Start(s.inspection.questions))
	b.onStop(s.storage.files.Start())
	b.onStop(s.storage.outlook.Start(b.jobs))
	b.onStop(s.inspection.problems.Start(b.jobs, s.coordinators.markers.DoubtsChanged()))
	b.attachMonitor(s)
	b.server.Serve()
	b.http.Serve()
	b.listeners.CheckLogin()
	s.coordinators.markers.Start()
	s.records.unfinished.Start(b.jobs)
	b.onStop(s.records.unfinished.Stop)
	b.onStop(s.inspection.backlog.Start(b.jobs))
	b.onStop(s.inspection.losses.Start(b.jobs))
	b.maintenance.Start(b.store.Dirs)
	s.tiered.service.Start()
	s.mirror.Start()
	if b.quorum != nil {
		go b.stopWithQuorum()
	}
	return nil
}

// reportProgress tells health checks and Config.Progress what the start is doing.
func (b *instance) reportProgress(activity string) {
	if b.monitor != nil {
		b.monitor.Starting(activity)
	}
	if b.options.Progress != nil {
		b.options.Progress(activity)
	}
}
