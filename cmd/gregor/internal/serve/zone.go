package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	zoneLabel   = "topology.kubernetes.io/zone"
	zoneTimeout = 10 * time.Second
)

// Zone asks the Kubernetes API server at address for the zone of a machine. The folder credentials has the files token
// and ca.crt.
func Zone(ctx context.Context, address, credentials, machine string) (string, error) {
	token, err := os.ReadFile(filepath.Join(credentials, "token"))
	if err != nil {
		return "", err
	}
	authority, err := os.ReadFile(filepath.Join(credentials, "ca.crt"))
	if err != nil {
		return "", err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority) // without any, the handshake fails and says so
	client := http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true},
		Timeout:   zoneTimeout,
	}
	req, err := http.NewRequestWithContext(ctx, "GET", "https://"+address+"/api/v1/nodes/"+url.PathEscape(machine), nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	resp, err := client.Do(req)
	if err != nil {
		return "", fmt.Errorf("%w; let the pod reach the API server", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the API server responds with %s; let the pod's service account get nodes", resp.Status)
	}
	var node struct {
		Metadata struct{ Labels map[string]string }
	}
	if err := json.NewDecoder(resp.Body).Decode(&node); err != nil {
		return "", fmt.Errorf("reading the API server's response: %w", err)
	}
	zone := node.Metadata.Labels[zoneLabel]
	if zone == "" {
		return "", fmt.Errorf("machine %s has no label %s; add it", machine, zoneLabel)
	}
	return zone, nil
}
