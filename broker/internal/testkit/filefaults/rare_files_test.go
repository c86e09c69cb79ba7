package filefaults_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// rareKinds has the kinds that an ordinary run does not leave, each with a step that gives one to a stopped victim.
func rareKinds(v variant) map[string]func(*scene) {
	if v.nodes > 1 {
		return map[string]func(*scene){
			"gregor-handover.json":       (*scene).takeOverFromKafka,
			"gregor-quorum.oldN:raft.db": plant("gregor-quorum.old1/raft.db"),
			"partition:rebuild-needed":   plant("plain-0/rebuild-needed"),
			"partition:rebuild:N.log":    plant("plain-0/rebuild/00000000000000000000.log"),
		}
	}
	const saved = "plain-0/1798222583000-00000000000000000004"
	return map[string]func(*scene){
		"gregor-handover.json":             (*scene).takeOverFromKafka,
		"gregor-meta.location":             (*scene).moveMetadata,
		"partition:gregor-missing-offsets": (*scene).loseSegment,

		"gregor-remote-store.json":       plant("gregor-remote-store.json"),
		"gregor-revocations.json":        plant("gregor-revocations.json"),
		"gregor-unsynced.json":           plant("gregor-unsynced.json"),
		"gregor-kerberos.replay":         plant("gregor-kerberos.replay"),
		"gregor-commitlog.stale":         plant("gregor-commitlog.stale"),
		"partition:N.log.N.cut":          plant("plain-0/00000000000000000004.log.1798222583000.cut"),
		"gregor-partitions-lost.txt":     plant("gregor-partitions-lost.txt"),
		"gregor-settings-lost.txt":       plant("gregor-settings-lost.txt"),
		"N-N.unreplayed":                 plant("1798222583000-0.unreplayed"),
		"partition:N-N.damaged":          plant(saved + ".damaged"),
		"partition:N-N.torn":             plant(saved + ".torn"),
		"partition:N-N.truncated":        plant(saved + ".truncated"),
		"partition:N-N.unreplayed":       plant(saved + ".unreplayed"),
		"partition:N-N.unconfirmed":      plant("plain-0/00000000000000000004-1.unconfirmed"),
		"partition:gregor-set-aside.txt": plant("plain-0." + strings.Repeat("0", 32) + "-stray/gregor-set-aside.txt"),
	}
}

// plant is for the kinds whose content a broker must not depend on.
func plant(name string) func(*scene) {
	return func(s *scene) {
		path := filepath.Join(s.Dirs[victim], name)
		brokertest.Must(s.T, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("any content"), 0o644))
	}
}

func (s *scene) takeOverFromKafka() {
	brokertest.Must(s.T, handover.Read(vfs.OS(), s.Dirs[victim:][:1]).MarkImported(handover.Import{}))
	s.copyFiles()
	s.runAgain()
}

func (s *scene) moveMetadata() {
	from := s.Dirs[victim]
	for range 2 { // the first place is for an outdated copy
		to := s.T.TempDir()
		brokertest.Must(s.T, os.Rename(filepath.Join(from, meta.FileName), filepath.Join(to, meta.FileName)))
		s.settings, from = append(s.settings, "metadata.log.dir", to), to
		s.copyFiles()
		s.runAgain()
	}
}

func (s *scene) loseSegment() {
	for range 2 { // the first loss is for an outdated copy
		segments, err := filepath.Glob(filepath.Join(s.Dirs[victim], "plain-0", "*.log"))
		brokertest.Must(s.T, err, os.Remove(segments[0]))
		s.copyFiles()
		s.runAgain()
	}
}

func (s *scene) runAgain() {
	brokertest.Must(s.T, s.startVictim())
	s.awaitInSync()
	s.endRun()
}

func TestOlderListOfMissingOffsets(t *testing.T) {
	t.Parallel()
	runCase(t, variant{nodes: 1}, "partition:gregor-missing-offsets", "outdate", namesOffsets)
}
