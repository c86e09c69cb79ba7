package command_test

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/schemas"
)

func TestCheckWarnsOfAnotherScale(t *testing.T) {
	order := func(field, scale string) string {
		return orderSchema(`,{"name":"next","type":["null","Order"]},{"name":"` + field + `","default":null,
			"type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":` + scale + `}]}`)
	}
	b := embedtest.StartBroker(t, withRegistry)
	register(b, "orders", order("total", "2"))
	for text, warns := range map[string]bool{order("total", "2"): false, order("total", "3"): true, order("exact", "3"): false} {
		_, stderr, err := b.Command(schemas.Command).Run("check", "orders", clitest.WriteFile(t, text))
		if err != nil || strings.Contains(stderr, "scale changes from 2 to 3") != warns {
			t.Errorf("%s: got %q and %v", text, stderr, err)
		}
	}
}
