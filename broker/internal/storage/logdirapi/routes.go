package logdirapi

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/diskspace"
	"gregor/log/logdir"
)

type handler struct {
	dirs     *logdir.Set
	paths    []string
	catalog  *replica.Catalog
	cordoned func(path string) bool
	disks    *diskspace.Guard
	logger   *slog.Logger
}

// Routes returns the requests of this package. The paths are those of log.dirs, and cordoned reports whether one of
// them is in cordoned.log.dirs.
func Routes(
	dirs *logdir.Set, paths []string, catalog *replica.Catalog, cordoned func(path string) bool,
	disks *diskspace.Guard, logger *slog.Logger,
) []api.Route {
	h := &handler{dirs: dirs, paths: paths, catalog: catalog, cordoned: cordoned, disks: disks, logger: logger}
	return []api.Route{
		{Key: kmsg.AlterReplicaLogDirs, MaxVersion: 2, Handle: api.Respond(h.handleAlterReplicaLogDirs)},
		{Key: kmsg.DescribeLogDirs, MaxVersion: 5, Handle: api.Respond(h.handleDescribeLogDirs)},
	}
}
