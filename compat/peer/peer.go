package peer

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/jars"
)

const clusterID = "Z3JlZ29yLWNvbXBhdC1rYQ" // any 16 bytes in base64

// Kafka is one running Apache Kafka.
type Kafka struct {
	*harness.Broker
	Dir  string // its log directory
	File string // its server.properties

	daemon *daemon
}

// Start formats dir unless it is formatted and starts Kafka of that version on it in KRaft mode, with settings of the caller's (key=value).
func Start(tb testing.TB, version, dir string, settings ...string) *Kafka {
	tb.Helper()
	addr, controller := harness.FreeAddr(tb), harness.FreeAddr(tb)
	lib, props := prepare(tb, version, dir, kraftSettings(1, addr, controller, "1@"+controller), settings)
	format(tb, lib, props, dir)
	return run(tb, lib, props, addr, dir)
}

func kraftSettings(id int, addr, controller, voters string) string {
	var b bytes.Buffer
	fmt.Fprintf(&b, "process.roles=broker,controller\nnode.id=%d\ncontroller.quorum.voters=%s\n", id, voters)
	fmt.Fprintf(&b, "listeners=PLAINTEXT://%s,CONTROLLER://%s\nadvertised.listeners=PLAINTEXT://%s\n", addr, controller, addr)
	b.WriteString("controller.listener.names=CONTROLLER\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n")
	return b.String()
}

// StartWithFile starts Kafka in KRaft mode with nothing but the caller's server.properties, which names dir and has a
// listener at addr. The options are for its JVM.
func StartWithFile(tb testing.TB, version, file, addr, dir string, options ...string) *Kafka {
	tb.Helper()
	lib, err := jars.Tools(version).Ensure(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	format(tb, lib, file, dir)
	return run(tb, lib, file, addr, dir, options...)
}

// format runs kafka-storage format, unless dir is formatted.
func format(tb testing.TB, lib, props, dir string, flags ...string) {
	tb.Helper()
	if _, err := os.Stat(filepath.Join(dir, "meta.properties")); err == nil {
		return
	}
	args := append([]string{"format", "-t", clusterID, "-c", props}, flags...)
	if out, err := jars.Java(tb.Context(), lib+"/*", "kafka.tools.StorageTool", args...).CombinedOutput(); err != nil {
		tb.Fatalf("format with %s: %v\n%s", lib, err, out)
	}
}

// StartOnZooKeeper starts Kafka of a version up to 3.9 on dir, with a ZooKeeper of its own, as most brokers of those versions ran.
func StartOnZooKeeper(tb testing.TB, version, dir string, settings ...string) *Kafka {
	tb.Helper()
	return StartOn(tb, version, ZooKeeper(tb), dir, settings...)
}

// StartOn starts Kafka of a version up to 3.9 on dir, with the ZooKeeper at an address, which may have a path at its end.
func StartOn(tb testing.TB, version, zk, dir string, settings ...string) *Kafka {
	tb.Helper()
	return StartAt(tb, harness.FreeAddr(tb), version, zk, dir, settings...)
}

// StartAt is StartOn at a given address. Settings that replace the listeners must keep one there.
func StartAt(tb testing.TB, addr, version, zk, dir string, settings ...string) *Kafka {
	tb.Helper()
	base := fmt.Sprintf("broker.id=1\nlisteners=PLAINTEXT://%s\nzookeeper.connect=%s\n", addr, zk)
	// By default, Kafka exits unless it connects within the session timeout, which many tests make short.
	base += fmt.Sprintf("zookeeper.connection.timeout.ms=%d\n", startLimit.Milliseconds())
	lib, props := prepare(tb, version, dir, base, settings)
	return run(tb, lib, props, addr, dir)
}

// prepare fetches the version and writes its settings; it returns the folder with its jars and the file.
func prepare(tb testing.TB, version, dir, base string, settings []string) (lib, props string) {
	tb.Helper()
	lib, err := jars.Tools(version).Ensure(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	var b bytes.Buffer
	b.WriteString(base)
	b.WriteString("offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n")
	fmt.Fprintf(&b, "log.dirs=%s\n", dir)
	for _, kv := range settings {
		b.WriteString(kv + "\n")
	}
	props = filepath.Join(tb.TempDir(), "server.properties")
	if err := os.WriteFile(props, b.Bytes(), 0o644); err != nil {
		tb.Fatal(err)
	}
	return lib, props
}

func run(tb testing.TB, lib, props, addr, dir string, options ...string) *Kafka {
	tb.Helper()
	logger, err := jars.Logger().Ensure(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	cmd := jars.Java(tb.Context(), logger+"/*:"+lib+"/*", "kafka.Kafka", props)
	cmd.Args = slices.Insert(cmd.Args, 1, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
	cmd.Args = slices.Insert(cmd.Args, 1, options...)
	d := startDaemon(tb, "Apache Kafka", addr, cmd)
	return &Kafka{Broker: harness.At(addr), Dir: dir, File: props, daemon: d}
}

// Stop ends Kafka by SIGTERM, its clean way, and waits for it. It does nothing the second time.
func (k *Kafka) Stop(tb testing.TB) {
	tb.Helper()
	k.daemon.stop(tb)
}

// Output is the end of what Kafka printed.
func (k *Kafka) Output() string { return k.daemon.output() }

// Log is all that Kafka printed.
func (k *Kafka) Log() string { return k.daemon.fullOutput() }

// Kill ends Kafka by SIGKILL.
func (k *Kafka) Kill(tb testing.TB) {
	tb.Helper()
	_ = k.daemon.cmd.Process.Kill()
	<-k.daemon.done
}
