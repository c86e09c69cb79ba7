package broker_test

import (
	"log/slog"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestNewDataDirectoryIsLoggedOnce(t *testing.T) {
	first, second := t.TempDir(), filepath.Join(t.TempDir(), "missing")
	for _, start := range []struct{ dirs, fresh string }{{first, first}, {first, ""}, {first + "," + second, second}} {
		var output kafkatest.LogBuffer
		brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&output, nil))}, start.dirs).MustStart().Stop()
		logged := ""
		for _, match := range regexp.MustCompile(`data directory is new.* dir=(.*)`).FindAllStringSubmatch(output.String(), -1) {
			logged += match[1]
		}
		if logged != start.fresh {
			t.Errorf("log.dirs=%s: %q is called new, want %q", start.dirs, logged, start.fresh)
		}
	}
}

func TestSilentZooKeeperNamesTheAlternative(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	err = brokertest.New(t, broker.Config{}, t.TempDir(),
		"zookeeper.connect", silent.Addr().String(), "zookeeper.connection.timeout.ms", "50").Start(t.Context())
	for _, want := range []string{"ZooKeeper does not answer at " + silent.Addr().String(), "remove zookeeper.connect"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}
