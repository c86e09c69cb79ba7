package turnaway

import (
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/peers"
	"gregor/wire"
)

// Gate turns clients away while it has at least one reason to.
type Gate struct {
	server *wire.Server
	logger *slog.Logger

	mu      sync.Mutex
	reasons map[string]bool
}

// New returns a gate that lets clients in.
func New(server *wire.Server, logger *slog.Logger) *Gate {
	return &Gate{server: server, logger: logger, reasons: map[string]bool{}}
}

// Set says whether a reason holds. The reason appears in the log, as in "its disk does not work".
func (g *Gate) Set(reason string, holds bool) {
	switch began, ended := g.set(reason, holds); {
	case began:
		g.logger.Warn("this broker closes the connections of clients, so that they use the other brokers", "reason", reason)
	case ended:
		g.logger.Info("this broker serves clients again")
	}
}

func (g *Gate) set(reason string, holds bool) (began, ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := len(g.reasons)
	if holds {
		g.reasons[reason] = true
	} else {
		delete(g.reasons, reason)
	}
	began, ended = before == 0 && len(g.reasons) > 0, before > 0 && len(g.reasons) == 0
	if began {
		g.server.TurnAway(rejected)
	} else if ended {
		g.server.TurnAway(nil)
	}
	return began, ended
}

// rejected spares what the broker needs to rejoin its cluster, and what gregor's commands need to find the cause.
func rejected(key int16, software string) bool {
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate,
		kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata:
		return false
	case kmsg.Metadata, kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.DescribeLogDirs, kmsg.DescribeConfigs,
		kmsg.Fetch, kmsg.OffsetForLeaderEpoch:
		return software != peers.SoftwareName
	}
	return key <= kmsg.MaxKey // the others are gregor's own
}
