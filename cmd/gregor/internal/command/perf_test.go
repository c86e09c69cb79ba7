package command_test

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/perf"
)

func TestPerfProduceThenConsume(t *testing.T) {
	c := embedtest.StartBroker(t, "num.partitions=3").Command(perf.Command)
	type result struct {
		Records, Bytes int64
		Seconds        float64
		Latency        struct{ P50 float64 } `json:"latency_ms"`
	}
	run := func(args ...string) (r result) {
		clitest.Check(t, json.Unmarshal([]byte(c.Output(append(args, "t", "--format=json")...)), &r))
		return r
	}
	r := run("produce", "--count=2001", "--size=100", "--rate=10000")
	if r.Records != 2001 || r.Bytes != 200100 || r.Seconds < 0.2 || r.Latency.P50 <= 0 {
		t.Errorf("produced %+v", r)
	}
	if r := run("consume"); r.Records != 2001 || r.Bytes != 200100 {
		t.Errorf("consumed %+v", r)
	}
	c.Fails("max.message.bytes", "produce", "t", "--size=2000000")
	c.Fails("no records", "consume", "t", "--from=end")
}

func TestPerfLinger(t *testing.T) {
	c := embedtest.StartBroker(t).Command(perf.Command)
	for want, flag := range map[string]string{"Linger: 5 ms": "--acks=all", "Linger: 0 ms": "--linger=0"} {
		if out := c.Output("produce", "t", "--count=1", flag); !strings.Contains(out, want) {
			t.Errorf("with %s, %q is missing from %q", flag, want, out)
		}
	}
	c.Fails("--linger -1ms must be between 0 and 1m0s", "produce", "t", "--linger=-1ms")
	c.Fails("--linger 1h0m0s must be between", "produce", "t", "--linger=1h")
}
