package broker

import (
	"testing"

	"gregor/broker/internal/testhook"
)

func startShared(t *testing.T, c Config, dir string) *testBroker {
	b := newBroker(t, c, dir)
	if err := b.Start(testhook.With(t.Context(), func(p any) {
		if c, ok := p.(*testhook.Cluster); ok {
			c.Controlled = true
		}
	})); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.stopClean)
	return b
}
