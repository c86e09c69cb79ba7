package broker_test

import (
	"os"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
)

func TestProcessOf(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	if pid, err := broker.ProcessOf(dir); err != nil || pid != os.Getpid() {
		t.Errorf("process %d, %v", pid, err)
	}
	b.Stop()
	if pid, err := broker.ProcessOf(dir); err == nil {
		t.Errorf("process %d of a broker that stopped", pid)
	}
}
