package serve

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestZone(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer allowed":
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path == "/api/v1/nodes/labelled":
			fmt.Fprint(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "west"}}}`)
		default:
			fmt.Fprint(w, `{"metadata": {}}`)
		}
	}))
	defer server.Close()
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for _, c := range []struct{ token, authority, machine, zone, problem string }{
		{token: "allowed", authority: authority, machine: "labelled", zone: "west"},
		{token: "allowed", authority: authority, machine: "bare", problem: "has no label"},
		{token: "other", authority: authority, machine: "labelled", problem: "get nodes"},
		{token: "allowed", machine: "labelled", problem: "unknown authority"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"token": c.token, "ca.crt": c.authority} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		zone, err := Zone(t.Context(), server.Listener.Addr().String(), dir, c.machine)
		if zone != c.zone || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("got %q and %v, want %q and %q", zone, err, c.zone, c.problem)
		}
	}
}
