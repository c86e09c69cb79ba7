package peer

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gregor/compat/harness"
)

// StartCluster starts Kafka in KRaft mode on several nodes, with ids from 0. Each is a broker and a controller.
func StartCluster(tb testing.TB, version string, size int, settings ...string) []*Kafka {
	tb.Helper()
	controllers, voters := make([]string, size), make([]string, size)
	for id := range size {
		controllers[id] = harness.FreeAddr(tb)
		voters[id] = fmt.Sprintf("%d@%s", id, controllers[id])
	}
	nodes := make([]*Kafka, size)
	var starting sync.WaitGroup // no node listens before a majority runs
	for id := range size {
		addr, dir := harness.FreeAddr(tb), filepath.Join(tb.TempDir(), "kafka")
		base := kraftSettings(id, addr, controllers[id], strings.Join(voters, ","))
		lib, props := prepare(tb, version, dir, base, settings)
		starting.Go(func() {
			format(tb, lib, props, dir)
			nodes[id] = run(tb, lib, props, addr, dir)
		})
	}
	starting.Wait()
	if tb.Failed() {
		tb.FailNow()
	}
	tb.Cleanup(func() { // the last nodes would wait for a majority to stop cleanly
		for _, node := range nodes {
			node.Kill(tb)
		}
	})
	return nodes
}
