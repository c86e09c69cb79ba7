package formation

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/quorum/store"
)

// damage stops the machine and changes a file of its quorum directory. A nil change removes the file.
func (m *machine) damage(pattern string, change func([]byte) []byte) {
	t := m.cluster.t
	m.kill()
	names, _ := filepath.Glob(filepath.Join(m.MetadataDir, store.DirName, pattern))
	if len(names) != 1 {
		t.Fatalf("%s matches %q", pattern, names)
	}
	if change == nil {
		must(t, os.Remove(names[0]))
		return
	}
	content, err := os.ReadFile(names[0])
	must(t, err)
	must(t, os.WriteFile(names[0], change(content), 0o600))
}

func replacing(old, with string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(old), []byte(with)) }
}

func (m *machine) recoverCluster() {
	t := m.cluster.t
	m.kill()
	plan, err := recovery.Prepare(t.Context(), recovery.Disk{FS: m.FS, MetadataDir: m.MetadataDir})
	must(t, err)
	_, err = plan.Execute()
	must(t, err)
}

func TestDamagedNodeJoinsAsANewMember(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		for i, test := range []struct {
			file   string
			change func([]byte) []byte
		}{
			{"raft.db", replacing("/kept", "/kepu")},
			{"raft.db", replacing("CurrentTerm", "CurrentTerl")},
			{"raft.db", nil},
			{"identity.json", nil},
			{"identity.json", replacing(`"generation":1`, `"generation":3`)},
			{"identity.json", replacing(`"format":1`, `"format":3`)},
			{"identity.json", replacing(`"node_id":1`, `"node_id":3`)},
			{"snapshots/*/meta.json", replacing(`"Suffrage":0`, `"Suffrage":1`)},
			{"snapshots/*/state.bin", func(b []byte) []byte { return b[:len(b)-1] }},
		} {
			m := c.machines[i%3]
			before := m.self()
			m.damage(test.file, test.change)
			up(m)
			c.expectVoters(c.machines...)
			if after := m.self(); after.Node != before.Node || after.Directory == before.Directory {
				t.Errorf("damage %d of %s: %v has become %v", i, test.file, before, after)
			}
		}
	})
}

func TestTwoDamagedNodesWaitForARecovery(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.b.damage("raft.db", nil)
		c.c.damage("identity.json", nil)
		c.b.launch()
		c.c.launch().expectWaiting("still has its own (a) and run gregor cluster recover")
		c.a.recoverCluster()
		up(c.a)
		c.b.awaitReady()
		c.c.awaitReady()
		c.expectVoters(c.machines...)
	})
}

func TestDamagedNodesFoundNoNewCluster(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		backup := c.a.backUp()
		for _, m := range c.machines {
			m.damage("raft.db", nil)
			m.damage("identity.json", nil)
		}
		c.b.launch()
		c.c.launch()
		c.a.launch().expectWaiting("on one node from a backup and run gregor cluster recover")
		c.a.kill()
		c.a.use(backup)
		c.a.recoverCluster()
		up(c.a)
		c.b.awaitReady()
		c.c.awaitReady()
		c.expectVoters(c.machines...)
	})
}

func TestDamagedDirectoryOfAnotherNodeIsRefused(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.c.kill()
		c.c.use(c.b.copyDir())
		c.c.damage("raft.db", nil)
		c.c.launch().expectRefusal("node id 2 is in use")
	})
}

func TestDamagedDirectoryOfAnotherClusterIsRefused(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		id := c.c.member.Identity
		id.Quorum.Cluster = "other"
		c.c.wipe()
		must(t, store.CreateJoiner(c.c.MetadataDir, id))
		c.c.damage("identity.json", nil)
		c.c.launch().expectRefusal("belongs to cluster other")
	})
}
