package monitoring

import (
	"cmp"
	"context"
	"runtime"
)

// collect reads all metrics.
func (s *Server) collect(ctx context.Context) *page {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	st := s.state.Load()
	p := s.newPage(st)
	if st.sources != nil {
		s.collectBroker(ctx, p, st.sources)
		s.reportLimit(p)
	}
	writeProcess(p)
	return p
}

// newPage returns a page with the metrics that need no source.
func (s *Server) newPage(st *state) *page {
	p := &page{room: s.config.MaxSeries}
	p.gauge("gregor_build_info", "Always 1, with the versions as labels.").
		add(labels("version", cmp.Or(s.config.Version, "unknown"), "goversion", runtime.Version()), 1)
	p.gauge("gregor_ready", "Whether /health/ready succeeds.").set(oneIf(st.notReady() == ""))
	return p
}

func (s *Server) collectBroker(ctx context.Context, p *page, src *Sources) {
	topics := src.Catalog.All()
	writeNetwork(p, src.Network())
	writeListeners(p, src.Listeners())
	writeCertificates(p, src.Certificates())
	s.requests.write(p)
	writeSyncs(p, src.Dirs.CommitStats(), s.syncs)
	writeDiskTurns(p, src.Dirs)
	writeLogDirs(p, src.Dirs.Status())
	writeDiskSpace(p, src)
	writeCleaner(p, src.Cleaner())
	writeArchive(p, src.Archive())
	writeKeyIndexes(p, src)
	writeRegistry(p, src)
	writeScrub(p, src.Scrub())
	writeConversions(p, src.Conversions())
	writeThrottling(p, src.Throttled())
	writeShareFetches(p, src.ShareFetches())
	writeCluster(p, topics, src.Cluster.Snapshot())
	p.gauge("gregor_active_controller", "Whether this broker is the controller.").set(oneIf(src.IsController()))
	writeController(p, src.Controller())
	writeAutomaticMoves(p, src.Moves)
	if src.Quorum != nil {
		writeQuorum(p, src.Quorum(), src.Cluster.Snapshot().Self)
	}
	writeReplication(p, topics, src)
	writeClocks(p, src.Clocks())
	writeProblems(p, src.Problems())
	writeFollowing(p, src.Following())
	writeAuthorization(p, src)
	followers := readReplicaLags(topics)
	writeMaxReplicaLag(p, followers)

	// Each series with the name of a topic or group counts against the limit, so what comes last is dropped first.
	groups := readGroups(ctx, src, s.lag)
	groups.writeSummaries(p)
	writeDeadLetters(p, src.DeadLetters())
	writeLosses(p, src.Losses())
	writeDelivery(p, src.Delivery(), s.lateness)
	writeMirror(p, src.Mirror())
	writeTiered(p, src.Tiered)
	writeTraffic(p, topics)
	writeLogs(p, topics)
	writeReplicaLags(p, followers)
	writeTelemetry(p, src.Telemetry)
	groups.writeOffsets(p)
}

func (s *Server) reportLimit(p *page) {
	p.gauge("gregor_metrics_dropped_series", "Series omitted because of gregor.metrics.max.series.").set(p.dropped)
	if p.dropped > 0 && !s.overLimit && s.servesNames() {
		s.config.Logger.Warn("metrics are incomplete: there are too many series; raise gregor.metrics.max.series",
			"limit", s.config.MaxSeries, "needed", int64(s.config.MaxSeries-p.room)+p.dropped)
	}
	s.overLimit = p.dropped > 0
}
