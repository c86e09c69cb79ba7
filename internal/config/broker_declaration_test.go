package config

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

// A BrokerKey that is not listed would compile, and always read as zero.
func TestEveryBrokerKeyIsListed(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	declared := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		declared += len(regexp.MustCompile(`= BrokerKey\[`).FindAll(source, -1))
	}
	if listed := len(newCatalog(brokerKeyRows()).names); listed != declared {
		t.Errorf("brokerKeyRows lists %d of %d keys", listed, declared)
	}
}

func TestDeclaredSettingsAreReadWithoutAllocation(t *testing.T) {
	s := newServer(t, map[string]string{"remote.fetch.max.wait.ms": "7", "log.remote.copy.lag.ms": "-1"})
	allocations := testing.AllocsPerRun(10, func() {
		wait, threads := RemoteFetchMaxWait.Of(s), RemoteReaderThreads.Of(s)
		lag := s.Defaults.RemoteCopyLagMs
		if wait != 7*time.Millisecond || threads != 10 || lag != s.Defaults.RetentionMs {
			t.Fatal(wait, threads, lag)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
