package zookeeper

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/jars"
	"gregor/compat/peer"
)

const patience = 30 * time.Second

// TestControlRequests: the recorded requests that package peers is compared with are what Apache Kafka writes.
func TestControlRequests(t *testing.T) {
	t.Parallel()
	path, err := jars.Tools("3.9.1").Compile(t.Context(), "../../java/ControlRequests.java")
	if err != nil {
		t.Fatal(err)
	}
	got, err := jars.Java(t.Context(), path, "ControlRequests").Output()
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile("../../../broker/internal/core/peers/testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("Apache Kafka writes other requests than those in broker/internal/core/peers/testdata/requests.txt:\n%s", got)
	}
}

// quiet keeps what the library prints out of the test's output.
type quiet struct{}

func (quiet) Printf(string, ...any) {}

// TestSteersKafka runs the test of that name in package peers, which plays the controller of a real Apache Kafka.
func TestSteersKafka(t *testing.T) {
	long.Only(t)
	for _, version := range []string{"2.8.2", "3.9.1"} {
		t.Run(version, func(t *testing.T) { steerKafka(t, version) })
	}
}

// steerKafka starts and stops Kafka whenever the test in package peers sends a line that says so.
func steerKafka(t *testing.T, version string) {
	orders, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address, dir := peer.ZooKeeper(t), t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-tags=invariants", "-v",
		"-run=TestSteersKafka", "./broker/internal/core/peers")
	cmd.Dir = filepath.Dir(harness.CompatDir(t))
	cmd.Env = append(os.Environ(),
		"GREGOR_TEST_ZOOKEEPER="+address, "GREGOR_TEST_KAFKA="+orders.Addr().String(), "GREGOR_TEST_KAFKA_DIR="+dir)
	var out []byte
	result := make(chan error, 1)
	go func() {
		defer orders.Close() // ends the Accept if the test does not compile
		var err error
		out, err = cmd.CombinedOutput()
		result <- err
	}()
	conn, err := orders.Accept()
	if err != nil {
		err := <-result
		t.Fatalf("the test asked for no Kafka: %v\n%s", err, out)
	}
	defer conn.Close()
	var kafka *peer.Kafka
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		if lines.Text() == "stop" {
			kafka.Stop(t)
		} else {
			kafka = peer.StartOn(t, version, address, dir, "controlled.shutdown.enable=false", "log.segment.delete.delay.ms=100")
		}
		fmt.Fprintln(conn, kafka.Addr())
	}
	if err := <-result; err != nil || !strings.Contains(string(out), "--- PASS: TestSteersKafka") {
		t.Errorf("%v\n%s", err, out)
		if kafka != nil {
			t.Log(kafka.Output())
		}
	}
}
