package compare

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/registry/model"
)

func TestOnlyLargeSchemasWaitForTheMemoryOfParsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(1 << 20)
		parse := func(padding int) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			in := Input{Content: model.Content{Text: `"int"` + strings.Repeat(" ", padding)}}
			candidate, err := c.NewCandidate(ctx, model.NewState(), in)
			return errors.Join(err, candidate.Parse())
		}
		other := c.parsing.Lease()
		other.Grow(t.Context(), 2<<20)
		if small, large := parse(0), parse(freeText); small != nil || !errors.Is(large, context.DeadlineExceeded) {
			t.Errorf("small: %v; large: %v", small, large)
		}
		other.Release()
		if err := parse(freeText); err != nil || c.parsing.Used() != 0 {
			t.Errorf("%v, with %d bytes in use", err, c.parsing.Used())
		}
	})
}
