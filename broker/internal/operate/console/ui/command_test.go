package ui

import (
	"testing"

	"gregor/broker/internal/operate/inspect/brokerview"
)

func TestCommandsReachThisBroker(t *testing.T) {
	for _, c := range []struct {
		protocol, address string
		words             []any
		want              string
	}{
		{"PLAINTEXT", "a:1", []any{"cluster", "drain", int32(3)}, "gregor cluster drain 3 -b a:1"},
		{"PLAINTEXT", "[::1]:1", []any{"topic", "list"}, "gregor topic list -b '[::1]:1'"},
		{"SASL_SSL", "a:1", []any{"topic", "list"}, "gregor topic list -b a:1 -F client.properties"},
		{"PLAINTEXT", "a:1", []any{"cluster txn", "abort", "--", "-y"}, "gregor cluster txn abort -b a:1 -- -y"},
		{"PLAINTEXT", "a:1", []any{"cluster txn", "abort", "a -- $b"}, "gregor cluster txn abort 'a -- $b' -b a:1"},
		{"PLAINTEXT", "a:1", []any{"x", "' -- \r", "--", ""}, `gregor x $'\047 -- \015' '' -b a:1`},
	} {
		v := View{bootstrap: func() (brokerview.Bootstrap, error) {
			return brokerview.Bootstrap{Endpoint: brokerview.Endpoint{Protocol: c.protocol, Address: c.address}}, nil
		}}
		if got, err := v.Command(c.words[0].(string), c.words[1:]...); got != c.want {
			t.Errorf("got %s, %v; want %s", got, err, c.want)
		}
	}
}
