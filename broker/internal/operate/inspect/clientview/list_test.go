package clientview

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/wire"
)

// withConnections returns a broker whose client ids repeat, and are long and not UTF-8 in places.
func withConnections(n int) Config {
	connections := make([]wire.Connection, n)
	for i := range connections {
		connections[i] = wire.Connection{
			ID: uint64(i), ClientID: fmt.Sprint("client-", i%70), Opened: time.Now(), BytesIn: int64(i % 13),
			Remote: &net.TCPAddr{IP: net.IPv4(127, 0, byte(i>>8), byte(i)), Port: 4000}, Listener: "PLAINTEXT",
		}
		if i%100 == 0 {
			connections[i].ClientID = strings.Repeat("é\xff", 10_000)
		}
	}
	return Config{Connections: func() []wire.Connection { return connections }}
}

func TestPagesHaveEachConnectionOnce(t *testing.T) {
	const n = 500
	c := withConnections(n)
	for _, sort := range []string{"name", "-name", "-bytes_in", "principal", "address"} {
		seen, rows := make(map[uint64]bool), 0
		for q := (listing.Query{Sort: sort, Limit: 64}); rows == 0 || q.After != ""; {
			page, err := c.page(t.Context(), api.Request{}, Query{Query: q})
			if err != nil || page.Total != n || len(page.Next) > 2000 {
				t.Fatalf("sort=%s: total %d, a cursor of %d bytes, %v", sort, page.Total, len(page.Next), err)
			}
			for _, client := range page.Items {
				seen[client.Connection] = true
				rows++
			}
			q.After = page.Next
		}
		if len(seen) != n || rows != n {
			t.Errorf("sort=%s: %d rows of %d connections, want %d", sort, rows, len(seen), n)
		}
	}
}

func BenchmarkPage(b *testing.B) {
	q := listing.Query{Search: "client", Sort: "-bytes_in"}
	for _, n := range []int{10_000, 100_000} {
		c := withConnections(n)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if _, err := c.page(b.Context(), api.Request{}, Query{Query: q}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
