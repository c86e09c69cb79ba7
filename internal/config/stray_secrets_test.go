package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// everythingSaid returns all errors, warnings and notes about a file.
func everythingSaid(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	layer, err := ReadFile(path)
	if err != nil {
		return err.Error()
	}
	_, report, err := NewServer(layer)
	return fmt.Sprint(report.Notes, report.Warnings, err)
}

func TestStrayPasswordsAreNotEchoed(t *testing.T) {
	for text, want := range map[string]string{
		"num.partitions=3\\\nssl.keystore.password=hunter2\n":            "line 1 ends in a backslash",
		"ssl.keystore.location=/a \\\r\n  ssl.key.password: hunter2\r\n": "makes ssl.key.password a part of the value",
		"listeners=A://:1,\\\nB://:2\\\nsasl.password=hunter2":           "line 2 ends in a backslash",
		"ssl.key.password=hunter2\\\nssl.client.auth=required":           "makes ssl.client.auth a part of the value",
		"broker.rack=a\\\nlistener.name.a.ssl.client.auth=required":      "line 1 ends in a backslash",
		"ssl.keystore.password=\nhunter2\n":                              "[text of line 2]: is not a key",
		"ssl.keystore.password=\nhunter2.pass word\n":                    "[text of line 2]",
		"hunter2==\nhunter2==\n":                                         "[text of line 2]: is given more than once",
		"hunter2:more\nhunter2.a\nhunter2.a.b\n":                         "[text of line 3]",
		"hunter2!:more\n":                                                "[text of line 1]",
	} {
		if got := everythingSaid(t, text); strings.Contains(got, "hunter2") || !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %q without the password", text, got, want)
		}
	}
}

func TestUnknownKeysAreStillNamed(t *testing.T) {
	for _, line := range []string{"color=red", "vendor.customer.id=", "listners=", "acme.jaas=Module required \\\n password=\"a\";"} {
		key, _, _ := strings.Cut(line, "=")
		if got := everythingSaid(t, line); !strings.Contains(got, key+": is not a key") {
			t.Errorf("%q: got %s", line, got)
		}
	}
}
