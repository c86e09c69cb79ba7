package wire

import (
	"context"
	"testing"
)

func TestShutdownDropsAClientThatDoesNotRead(t *testing.T) {
	s, addr, _, _ := servingFile(t)
	stallInSection(t, addr)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Error(err)
	}
}
