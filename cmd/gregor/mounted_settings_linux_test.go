package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestForgottenSettingsMountOpensNothing(t *testing.T) {
	sh := newShell(t)
	volume, settings := t.TempDir(), t.TempDir()
	unmounted := []string{"IN_GREGOR_IMAGE=true", "KAFKA_DATA_DIR=" + volume}
	mounted := append([]string{"KAFKA_MOUNTED_CONF_DIR=" + settings}, unmounted...)
	file, note := filepath.Join(settings, "server.properties"), filepath.Join(volume, "gregor-secured-by")
	runs := func(environ []string) {
		startServe(t, environ, "--kafka-env", "--format", "json", "--listen", "127.0.0.1:0").end(t, 0)
	}

	sh.write(file, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL\n")
	runs(mounted)
	runs(unmounted)

	sh.write(file, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"+
		"super.users=User:ANONYMOUS\n")
	runs(mounted)
	wantRefusal(t, unmounted, file, note)
	runs(mounted)
	sh.write(file, "")
	wantRefusal(t, mounted, file, note)
	sh.write(file, "num.partitions=2\n") // by an init script that appends to the missing file
	wantRefusal(t, mounted, file, note)
	if err := os.Remove(note); err != nil {
		t.Fatal(err)
	}
	runs(unmounted)
}

func TestFirstStartAfterSecurityInitNeedsItsFile(t *testing.T) {
	volume, settings := t.TempDir(), t.TempDir()
	unmounted := []string{"IN_GREGOR_IMAGE=true", "KAFKA_DATA_DIR=" + volume}
	mounted := append([]string{"KAFKA_MOUNTED_CONF_DIR=" + settings}, unmounted...)
	if code, _, errs := call(mounted, "security", "init", settings); code != 0 {
		t.Fatal(errs)
	}
	file := filepath.Join(settings, "server.properties")
	wantRefusal(t, unmounted, file, filepath.Join(volume, "gregor-secured-by"))

	newShell(t).write(file, "num.partitions=2\n")
	startServe(t, mounted, "--kafka-env", "--format", "json", "--listen", "127.0.0.1:0", "--config", file).end(t, 0)
}

func wantRefusal(t *testing.T, environ []string, file, note string) {
	t.Helper()
	// The missing file of --apply ends a broker that the check has let through.
	code, _, errs := call(environ, "serve", "--kafka-env", "--listen", "127.0.0.1:0", "--apply", note+".absent")
	if code != 1 || !strings.Contains(errs, file) || !strings.Contains(errs, "delete "+note) {
		t.Fatalf("got status %d: %s", code, errs)
	}
}
