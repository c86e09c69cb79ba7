package replication

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Each node leads one partition of the file, and so serves its repaired copy and passes its log start to the others.
func TestFileComesBackWholeAfterFilesWereRemoved(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterConfig{software: gregor, store: quorum{}})
	defer c.close()
	c.create(topic{name: fileTopic, replicas: 3, settings: []string{"segment.bytes=4096"}})
	u := newUpload(c, 10)
	for len(u.parts) > len(c.nodes) {
		u.sendPart()
	}
	for i, fault := range []struct {
		end      func(*node)
		segments func(all []string) []string
		files    []string
	}{
		{(*node).stop, func(all []string) []string { return all[:len(all)-1] }, nil},
		{(*node).kill, func(all []string) []string { return all[1:2] }, []string{"log-start-offset-checkpoint"}},
		{(*node).kill, func(all []string) []string { return all[len(all)-1:] },
			[]string{"gregor-commitlog", "gregor-quorum/raft.db", "meta.properties"}},
	} {
		n := c.nodes[i]
		u.sendPart()
		fault.end(n)
		for _, p := range partitionsOf(fileTopic) {
			for _, segment := range fault.segments(n.segments(p)) {
				must(t, os.Remove(segment))
			}
		}
		for _, file := range fault.files {
			must(t, os.RemoveAll(filepath.Join(n.dir, file)))
		}
		n.start(gregor)
		c.awaitHealthy()
		c.awaitPreferredLeaders()
		u.awaitWhole(fmt.Sprintf("%v had files removed", n))
	}
	c.awaitEqualReplicas()
}
