package integration_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func get(t testing.TB, addr, path string) string {
	client := kafkatest.HTTPClient(t)
	resp, err := client.Get("http://" + addr + path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

func expectHealth(t testing.TB, addr, ready string) {
	t.Helper()
	for path, want := range map[string]string{
		"/health/live": "200 live", "/health/ready": ready, "/metrics": "200 #",
		"/health/replicated": strings.Replace(ready, "200 ready", "200 replicated", 1),
	} {
		if got := get(t, addr, path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}

func TestHealthDuringRecoveryAndShutdown(t *testing.T) {
	crashed, _ := startBusy(t, broker.Config{})
	crashed.Kill()
	faults := faultfs.New(vfs.OS())
	b := brokertest.New(t, broker.Config{FS: faults}, crashed.DataDir(), listenerKey, anyPort)
	whileBlocked := func(rule faultfs.Rule, step func(context.Context) error, ready string) {
		gate, entered, done := make(chan struct{}), make(chan struct{}, 1000), make(chan error)
		rule.Block, rule.Entered = gate, entered
		defer faults.Add(rule)()
		go func() { done <- step(t.Context()) }()
		select {
		case <-entered:
		case err := <-done:
			t.Fatalf("the step was not blocked: %v", err)
		}
		expectHealth(t, b.MetricsAddr(), ready)
		close(gate)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	whileBlocked(faultfs.Rule{Kind: faultfs.Open, Path: "*.log"}, b.Start, "503 starting: opening the metadata")
	b.AwaitCoordinators()
	expectHealth(t, b.MetricsAddr(), "200 ready")
	whileBlocked(faultfs.Rule{Kind: faultfs.Create, Path: "*cleanshutdown*"}, b.Shutdown, "503 shutting down")
}

func TestFullDiskLeavesBrokerReady(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(), listenerKey, anyPort)
	c := b.Dial()
	c.CreateTopic("a", 1)
	defer faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})()
	if c.Produce("a", 0, twoRecords(t)).ErrorCode == 0 {
		t.Fatal("the write succeeded")
	}
	expectHealth(t, b.MetricsAddr(), "200 ready")
}

func TestFailedSyncShowsInMetrics(t *testing.T) {
	// A commit log would add an error of its own, if it had been created by then.
	b, faults := brokertest.StartFaulty(t, t.TempDir(), listenerKey, anyPort, "gregor.commit.log.bytes", "0")
	defer b.Kill()
	c := b.Dial()
	c.CreateTopic("a", 1)
	c.Produce("a", 0, twoRecords(t)) // the first sync of a partition may be one of the whole file system
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Err: syscall.EIO})
	c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	expect(t, scrape(t, b), map[string]float64{
		`gregor_partitions_offline`:             1,
		`gregor_sync_errors_total{kind="file"}`: 1,
		`gregor_ready`:                          1,

		`gregor_request_errors_total{api="Produce",code="56",error="KAFKA_STORAGE_ERROR"}`: 1,
	})
}

func TestMetricsAddressInUse(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), listenerKey, anyPort)
	second := brokertest.New(t, broker.Config{}, t.TempDir(), listenerKey, b.MetricsAddr())
	if err := second.Start(t.Context()); err == nil || !strings.Contains(err.Error(), b.MetricsAddr()) {
		t.Errorf("error is %v, want one that names %s", err, b.MetricsAddr())
	}
}

// goleak in TestMain checks that the listener does not outlive the failure.
func TestFailedStartClosesListener(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	second := brokertest.New(t, broker.Config{}, b.DataDir(), listenerKey, anyPort)
	if err := second.Start(t.Context()); err == nil || second.MetricsAddr() == "" {
		t.Errorf("start on a locked directory: error %v, metrics at %q", err, second.MetricsAddr())
	}
}
