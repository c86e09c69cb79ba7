//go:build linux

package kafkaenv

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
)

// container takes lists that are separated by spaces. The image's volume is anonymous unless mounts names it.
func container(t *testing.T, mounts, files, environ string) *Container {
	table := "1 0 0:1 / / rw\n2 1 0:2 /volumes/" + strings.Repeat("a", 64) + "/_data " + volumeDir + " rw\n"
	for point := range strings.FieldsSeq(mounts) {
		table += "3 1 0:2 /volumes/named/_data " + point + " rw\n"
	}
	root := t.TempDir()
	for name := range strings.FieldsSeq("/proc/self/mountinfo " + files) {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return containerBelow(root, strings.Fields(environ))
}

func TestDataDir(t *testing.T) {
	for _, c := range []struct{ mounts, files, environ, want string }{
		{want: volumeDir},
		{mounts: "/bitnami", want: bitnamiDir},
		{mounts: "/bitnami/kafka/config", want: volumeDir},
		{mounts: "/bitnami", environ: "KAFKA_DATA_DIR=/a", want: "/a"},
		{mounts: "/tmp/kraft-combined-logs", want: "/tmp/kraft-combined-logs"},
		{mounts: "/kafka", want: "/kafka/kafka-logs"},
		{mounts: "/kafka", files: "/kafka/setup.sh", want: volumeDir},
		{mounts: "/kafka", files: "/kafka/kafka-logs-a/meta.properties", environ: "HOSTNAME=a", want: "/kafka/kafka-logs-a"},
		{mounts: "/kafka", files: volumeDir + "/meta.properties", want: volumeDir},
		{mounts: "/kafka", files: volumeDir + "/orders-0/partition.metadata", want: volumeDir},
		{mounts: "/kafka " + volumeDir, want: volumeDir},
		{mounts: "/kafka " + volumeDir, files: "/kafka/kafka-logs/meta.properties", want: "/kafka/kafka-logs"},
	} {
		if got := container(t, c.mounts, c.files, c.environ).DataDir(true); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestDataInTheWorkingDirectoryStays(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll(plainDir+"/orders-0/partition.metadata", 0o700); err != nil {
		t.Fatal(err)
	}
	check(t, container(t, "", "", "").DataDir(true), plainDir)
	check(t, followFile(t, "", "/data"), "map[]")
	both := container(t, "", volumeDir+"/meta.properties", "")
	check(t, both.DataDir(false), plainDir)
	check(t, both.DataDir(true), volumeDir)
}

// followFile returns what is left of a mounted file that names dir, and the error.
func followFile(t *testing.T, files, dir string) string {
	file := config.Layer{Values: map[string]string{"log.dirs": dir}}
	err := container(t, "", files, "").KeepStoredData(file, slog.New(slog.DiscardHandler))
	return fmt.Sprint(file.Values, err)
}

func TestMountedFileDoesNotHideData(t *testing.T) {
	const stored = volumeDir + "/gregor-meta.db "
	check(t, followFile(t, "", "/data"), "log.dirs:/data", "<nil>")
	check(t, followFile(t, stored, volumeDir+"/,/data"), ",/data", "<nil>")
	check(t, followFile(t, stored+"/data/meta.properties", "/data"), "map[]", "<nil>")
	check(t, followFile(t, stored+"/data/gregor-meta.db", "/data"), "set KAFKA_LOG_DIRS")
	check(t, followFile(t, volumeDir+"/kafka-0/gregor-meta.db", volumeDir+"/kafka-0"), "kafka-0", "<nil>")
}

func TestMountedFileAndVariables(t *testing.T) {
	const apache, bitnami = "/mnt/shared/config/server.properties", "/bitnami/kafka/config/server.properties"
	for _, c := range []struct{ file, environ, want string }{
		{apache, "KAFKA_LOG_RETENTION_HOURS=2", "<nil>"},
		{bitnami, "KAFKA_CFG_LOG_RETENTION_HOURS=1 KAFKA_CFG_NUM_PARTITIONS=2", "<nil>"},
		{bitnami, "KAFKA_LOG_DIRS=/b", "<nil>"},
		{bitnami, "KAFKA_CFG_LOG_RETENTION_HOURS=2", "contradicts log.retention.hours"},
		{bitnami, "KAFKA_CFG_LOG_RETENTION_MS=1", "contradicts log.retention.hours"},
	} {
		in := container(t, "", c.file, c.environ)
		file := config.Layer{Origin: in.SettingsFile(), Values: map[string]string{"log.retention.hours": "1", "log.dirs": "/a"}}
		check(t, fmt.Sprint(file.Origin, in.CheckAgreement(file)), c.file, c.want)
	}
}

func TestWarningOfOwnLayer(t *testing.T) {
	var log strings.Builder
	settings := map[string]string{"log.dirs": "/disk/a, /disk2," + volumeDir, "gregor.remote.url": "file:///bucket"}
	container(t, "/disk /var/lib/kafka", "", "").WarnOfOwnLayer(settings, slog.New(slog.NewTextHandler(&log, nil)))
	check(t, log.String(), "!/disk/a", "dir=/disk2", "dir=/bucket", "mount your volume at "+volumeDir)
}

func TestBitnamiJAASFileAndAliases(t *testing.T) {
	files := map[string]string{"bitnami/kafka/config/kafka_jaas.conf": ""}
	check(t, derive(t, files, "KAFKA_MAX_MESSAGE_BYTES=7"),
		"gregor.jaas.config.file=/bitnami/kafka/config/kafka_jaas.conf", "message.max.bytes=7", "!ignored")
	check(t, derive(t, files, "KAFKA_OPTS=-Djava.security.auth.login.config=/other"), "!gregor.jaas.config.file")
}

func TestDataElsewhere(t *testing.T) {
	for _, c := range []struct{ files, environ, want string }{
		{files: "/data/gregor-meta.db", want: "/data"},
		{files: "/data/logs/gregor-quorum/raft.db", want: "/data/logs"},
		{files: "/data/kafka/logs/gregor-meta.db", want: "/data/kafka/logs"},
		{files: "/data/meta.properties"}, // only Kafka has written there
		{files: "/unmounted/gregor-meta.db"},
		{files: "/data/gregor-meta.db " + volumeDir + "/meta.properties"},
		{files: "/data/gregor-meta.db", environ: "KAFKA_DATA_DIR=" + volumeDir},
	} {
		in := container(t, "/data", c.files, c.environ)
		if got := strings.Join(in.DataElsewhere(volumeDir), " "); got != in.path(c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
