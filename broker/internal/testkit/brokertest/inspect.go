package brokertest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"gregor/broker/internal/testkit/kafkatest"
)

// CountFiles counts a partition's files with a suffix.
func (b *Broker) CountFiles(partition, suffix string) (n int) {
	b.T.Helper()
	entries, err := os.ReadDir(filepath.Join(b.DataDir(), partition))
	if err != nil {
		b.T.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			n++
		}
	}
	return n
}

// Scrape reads the metrics of a broker that serves them.
func (b *Broker) Scrape() string {
	b.T.Helper()
	resp, err := kafkatest.HTTPClient(b.T).Get("http://" + b.MetricsAddr() + "/metrics")
	if err != nil {
		b.T.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		b.T.Fatalf("status %d, %v: %s", resp.StatusCode, err, text)
	}
	return string(text)
}
