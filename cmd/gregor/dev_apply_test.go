package main

import (
	"os"
	"strings"
	"testing"

	"gregor/internal/config"
)

// productionExtras follows the example of the manual.
const productionExtras = `---
topics:
  - name: events
    replication-factor: 3
    config:
      min.insync.replicas: 2
      remote.storage.enable: true
      local.retention.ms: 1h
      gregor.backup.enable: true
      gregor.value.schema.validation: true
  - {name: audit, config: {gregor.archive: true}}
users: [{name: bob, password-file: absent}, {name: carol}, {name: dave, password-file: secret}]
`

func TestDevAppliesProductionsFile(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/declared-state.md")
	noError(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	t.Setenv("ALICE_PASSWORD", "")
	sh := newShell(t)
	sh.write("order.avsc", `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`)
	sh.write("secret", "secret")
	sh.write("state.yaml", example+productionExtras)
	wantSkipped := func(s *served, want map[string]bool) {
		t.Helper()
		s.end(t, 0)
		warnings := strings.Split(s.log.String(), "--dev skips")
		if len(warnings) != 2 {
			t.Fatalf("want one warning in\n%s", s.log)
		}
		warning, _, _ := strings.Cut(warnings[1], "\n")
		for what, skipped := range want {
			if strings.Contains(warning, what) != skipped {
				t.Errorf("want %s skipped=%v:%s", what, skipped, warning)
			}
		}
	}

	s, at := startDev(t, nil, "--apply", "state.yaml")
	b := " -b " + at.BootstrapServers
	sh.expect(0, "topic list"+b, "orders", "mail", "events", "audit")
	sh.expect(0, "user list"+b, "dave")
	sh.input(`{"id":42}`).expect(0, "produce orders --schema orders-value"+b)
	wantSkipped(s, map[string]bool{
		"ACLs": true, "users": true, "and 1 more": true, "replication-factor": true, "remote.storage.enable": true,
		"gregor.backup.enable": true, "gregor.archive": true, "schema": false,
	})

	s, at = startDev(t, nil, "--apply", "state.yaml", "--set", "gregor.archive.dir="+t.TempDir(),
		"--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "super.users=User:ANONYMOUS")
	sh.expect(0, "acl list -b "+at.BootstrapServers, "User:alice")
	wantSkipped(s, map[string]bool{"ACLs": false, "gregor.archive": false, "schemas": true, "validation": true})

	sh.write("secret", "")
	for flags, want := range map[string]string{"--dev=false": "password-env names", "--dev": "secret has no password"} {
		code, _, errs := call(nil, "serve", flags, "--listen", "0", "--apply", "state.yaml")
		if code != 1 || !strings.Contains(errs, want) {
			t.Errorf("%s: want a refusal with %q, got %d:\n%s", flags, want, code, errs)
		}
	}
}
