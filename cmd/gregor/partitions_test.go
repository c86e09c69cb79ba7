package main

import (
	"slices"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest/embedtest"
)

// TestPartitionsCommand closes, lists and opens on a real broker.
func TestPartitionsCommand(t *testing.T) {
	b := embedtest.StartBroker(t)
	gregor := func(args ...string) (int, string) {
		code, out, errs := call(nil, append([]string{"partitions", "--bootstrap-server", b.Addr()}, args...)...)
		return code, out + errs
	}
	if code, text := gregor("list"); code != 0 || text != "no topics\n" {
		t.Errorf("an empty broker: code %d\n%s", code, text)
	}
	if code, text := gregor("close", "nothing"); code != 1 || !strings.Contains(text, "topic nothing: UNKNOWN_TOPIC_OR_PARTITION") {
		t.Errorf("a topic that is not there: code %d\n%s", code, text)
	}
	b.CreateTopic("orders", 8)
	for _, step := range []struct {
		args []string
		want string
	}{
		{[]string{"close", "orders", "0-2,5"}, "3-4,6-  all"},
		{[]string{"close", "orders", "4", "--read"}, "3,6-  0-3,5-"},
		{[]string{"open", "orders", "4-5"}, "3-  all"},
		{[]string{"close", "orders", "--read"}, "none  none"},
		{[]string{"open", "orders"}, "all  all"},
	} {
		code, text := gregor(step.args...)
		if warns := strings.Contains(text, "KafkaJS"); code != 0 || warns != slices.Contains(step.args, "--read") {
			t.Fatalf("%v: code %d\n%s", step.args, code, text)
		}
		_, text = gregor("list", "orders")
		_, line, _ := strings.Cut(text, "\n")
		if got := strings.Join(strings.Fields(line), "  "); got != "orders  8  "+step.want {
			t.Errorf("%v: %q, want %q", step.args, got, step.want)
		}
	}
	if code, text := gregor("close", "orders", "some"); code != 1 || !strings.Contains(text, `"some" is not a partition`) {
		t.Errorf("a wrong range: code %d\n%s", code, text)
	}
	if code, text := gregor("close", "orders", "8-9"); code != 1 || !strings.Contains(text, "topic orders has partitions 0 to 7: 8-9 are not there") {
		t.Errorf("partitions that are not there: code %d\n%s", code, text)
	}
	code, _, errs := call(nil, "partitions", "list", "-b", "127.0.0.1:1", "--timeout", "300ms")
	if code != 1 || !strings.Contains(errs, "no broker answers at [127.0.0.1:1]") {
		t.Errorf("no broker: code %d\n%s", code, errs)
	}
}
