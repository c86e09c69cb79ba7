package consume

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestClosedConnectionIsNotBlamedOnTheLogin(t *testing.T) {
	err := new(Reader).unavailable(&kgo.ErrFirstReadEOF{})
	if !errors.Is(err, errUnavailable) || !strings.Contains(err.Error(), "gregor health") {
		t.Errorf("got %v", err)
	}
}
