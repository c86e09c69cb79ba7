package config

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"gregor/internal/config/setting"
)

// A setting that is in no list would compile, and always read as zero.
func TestEveryDeclarationIsListed(t *testing.T) {
	files, _ := filepath.Glob("setting/*.go")
	declared := map[string]int{}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`= (Broker|Topic|Group)\[`).FindAllSubmatch(source, -1) {
			declared[string(match[1])]++
		}
	}
	for scope, list := range map[string][]setting.Declaration{
		"Broker": setting.BrokerKeys[:], "Topic": setting.TopicKeys[:], "Group": setting.GroupKeys[:],
	} {
		if listed := len(newCatalog(declaredKeys(list)).names); listed != declared[scope] {
			t.Errorf("setting.%sKeys lists %d of %d settings", scope, listed, declared[scope])
		}
	}
}

func TestDeclaredSettingsAreReadWithoutAllocation(t *testing.T) {
	s := newServer(t, map[string]string{"remote.fetch.max.wait.ms": "7", "log.remote.copy.lag.ms": "-1"})
	allocations := testing.AllocsPerRun(10, func() {
		wait, threads := setting.RemoteFetchMaxWait.Of(s), setting.RemoteReaderThreads.Of(s)
		lag := setting.RemoteCopyLagMs.Of(&s.Defaults)
		if wait != 7*time.Millisecond || threads != 10 || lag != s.Defaults.RetentionMs {
			t.Fatal(wait, threads, lag)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
