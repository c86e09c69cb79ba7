package main

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/config"
)

func TestConfigCheckWarnsOfALostAuthorizer(t *testing.T) {
	sh := newShell(t)
	sh.write("lost.properties", "super.users=User:admin\n")
	sh.expect(0, "config check lost.properties", "warning: super.users", "probably lost")
	sh.write("meant.properties", "super.users=User:admin\nauthorizer.class.name=\n")
	if out := sh.expect(0, "config check meant.properties"); strings.Contains(out, "probably lost") {
		t.Error(out)
	}
}

func TestFirstStartAfterSecurityInitNeedsItsFile(t *testing.T) {
	unmounted := []string{"IN_GREGOR_IMAGE=true", "KAFKA_DATA_DIR=" + t.TempDir()}
	settings := t.TempDir()
	mounted := append([]string{"KAFKA_MOUNTED_CONF_DIR=" + settings}, unmounted...)
	if code, _, errs := call(mounted, "security", "init", settings); code != 0 {
		t.Fatal(errs)
	}
	file := filepath.Join(settings, "server.properties")
	newShell(t).write(file, "listeners=PLAINTEXT://127.0.0.1:0\n")
	if code, _, errs := call(mounted, "security", "check", file); code == 0 {
		t.Errorf("the check passes without the authorizer: %s", errs)
	}
	code, _, errs := call(unmounted, "serve", "--kafka-env", "--listen", "127.0.0.1:0")
	if code != 1 || !strings.Contains(errs, "not mounted") {
		t.Fatalf("got status %d: %s", code, errs)
	}
	startServe(t, mounted, "--kafka-env", "--format", "json", "--set", "authorizer.class.name=").end(t, 0)
}

func TestOnlySecuredDataLacksProtection(t *testing.T) {
	open, secured, settings := t.TempDir(), t.TempDir(), t.TempDir()
	if lacksProtection(nil, open) {
		t.Error("an empty directory counts as secured")
	}
	startServe(t, nil, "--data-dir", open, "--format", "json", "--listen", "127.0.0.1:0").end(t, 0)
	if lacksProtection(nil, open) {
		t.Error("open data counts as secured")
	}
	if code, _, errs := call([]string{"IN_GREGOR_IMAGE=true", "KAFKA_DATA_DIR=" + secured}, "security", "init", settings); code != 0 {
		t.Fatal(errs)
	}
	if !lacksProtection(nil, secured) {
		t.Error("secured data does not count as such")
	}
	file, err := config.ReadFile(filepath.Join(settings, "server.properties"))
	if err != nil {
		t.Fatal(err)
	}
	if lacksProtection([]config.Layer{file}, secured) {
		t.Error("secured data lacks protection beside its own settings")
	}
}
