package conversion

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/kafkatest"
)

// Clients choose their ids, so only a limited number are counted separately.
func TestConversionsBound(t *testing.T) {
	var lines kafkatest.LogBuffer
	c := NewCounter(slog.New(slog.NewTextHandler(&lines, nil)))
	for i := range maxClients + 50 {
		c.Fetched(Client{ID: fmt.Sprint(i), Addr: &net.TCPAddr{}}, 2, 100)
	}
	got := c.Stats()
	if last := got[len(got)-1]; len(got) != maxClients+1 || !last.Others || last.Fetched != 100 || last.FetchedBytes != 5000 {
		t.Errorf("%d entries, the last is %+v", len(got), last)
	}
	if n := strings.Count(lines.String(), "\n"); n != maxClients {
		t.Errorf("%d lines", n)
	}
}
