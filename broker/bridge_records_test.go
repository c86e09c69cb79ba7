package broker

import (
	"io"
	"net/http"
	"testing"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

const (
	wait         = kafkatest.LongWait
	timeLatest   = kafkatest.TimeLatest
	timeEarliest = kafkatest.TimeEarliest
	timeMax      = kafkatest.TimeMax
)

func setTopicKey(c *kafkatest.Client, topic, key, value string) int16 {
	return c.SetTopicConfig(topic, key, value)
}
func storedEntries(c *kafkatest.Client, topic string) []batch.Entry { return c.StoredEntries(topic) }

// scrapeOf reads the metrics of a broker that serves them.
func scrapeOf(t *testing.T, b *Broker) string {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + b.MetricsAddr() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("status %d, %v: %s", resp.StatusCode, err, text)
	}
	return string(text)
}
