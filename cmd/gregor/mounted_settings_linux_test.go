package main

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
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

func TestOnlySecuredDataLacksProtection(t *testing.T) {
	open, secured, settings := t.TempDir(), t.TempDir(), t.TempDir()
	if lacksProtection(nil, open) {
		t.Error("an empty directory counts as secured")
	}
	startServe(t, nil, "--data-dir", open, "--format", "json", "--listen", "127.0.0.1:0").end(t, 0)
	if lacksProtection(nil, open) {
		t.Error("open data counts as secured")
	}
	inImage := []string{"IN_GREGOR_IMAGE=true", "KAFKA_DATA_DIR=" + secured}
	if code, _, errs := call(inImage, "security", "init", settings); code != 0 {
		t.Fatal(errs)
	}
	if lacksProtection(nil, secured) {
		t.Error("data counts as secured before a broker has run with those settings")
	}
	startServe(t, nil, "--config", filepath.Join(settings, "server.properties"), "--format", "json",
		"--listen", "SASL_SSL://127.0.0.1:0").end(t, 0)
	code, _, errs := call(inImage, "serve", "--kafka-env", "--listen", "127.0.0.1:0")
	if code != 1 || !strings.Contains(errs, "not mounted") {
		t.Fatalf("got status %d: %s", code, errs)
	}
	// The advice is printed as it is to be pasted.
	laptop := filepath.Join(t.TempDir(), "laptop.properties")
	own := "log.dirs=" + secured + "\nlisteners=PLAINTEXT://127.0.0.1:0\n"
	newShell(t).write(laptop, own)
	_, _, errs = call(nil, "serve", "--config", laptop)
	_, advice, _ := strings.Cut(errs, "at the end of the file:\n")
	if _, out, _ := call(nil, "config", "check", laptop); advice == "" || !strings.Contains(out, "\n"+advice) {
		t.Fatalf("the start says:\n%s\nThe check says:\n%s", errs, out)
	}
	newShell(t).write(laptop, own+advice)
	if code, out, _ := call(nil, "config", "check", laptop); code != 0 {
		t.Errorf("the advice is refused: %s", out)
	}
	if !lacksProtection(nil, secured) {
		t.Error("secured data does not count as such")
	}
	file, err := config.ReadFile(filepath.Join(settings, "server.properties"))
	if err != nil {
		t.Fatal(err)
	}
	loopback := config.Layer{Values: map[string]string{"listeners": "SASL_SSL://127.0.0.1:0"}}
	if lacksProtection([]config.Layer{loopback, file}, secured) {
		t.Error("secured data lacks protection beside its own settings")
	}
}
