package filefaults_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
)

// removeAllFiles leaves only directories, as a cleaner of temporary files does.
func removeAllFiles(t *testing.T, dir string) {
	brokertest.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return os.Remove(path)
	}))
}

func TestAllFilesOfANodeRemoved(t *testing.T) {
	t.Parallel()
	s := prepare(t, variant{nodes: 3})
	removeAllFiles(t, s.Dirs[victim])
	s.wantHealed()
}

func TestAllFilesOfASingleBrokerRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("t", 1)
	b.Stop()
	removeAllFiles(t, dir)
	brokertest.WantStartError(t, dir, "delete the empty directories")
	brokertest.Must(t, os.Remove(filepath.Join(dir, "t-0")))
	brokertest.Start(t, dir).Dial().CreateTopic("t", 1)
}
