package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/internal/testkit/waittest"
)

func TestHealthAndStatusNameAWrongClock(t *testing.T) {
	c := embedtest.StartCluster(t, func(id int, config *broker.Config) {
		if id == 3 {
			config.Now = func() time.Time { return time.Now().Add(-90 * time.Hour) }
		}
	})
	for command, wantCode := range map[string]int{"health": 0, "health --strict": 1, "cluster status": 0} {
		waittest.Until(t, func() error {
			code, out, errs := call(nil, append(strings.Fields(command), "-b", c.Addrs[0])...)
			if code == wantCode && strings.Contains(out+errs, "the clock of broker 3 is 3 d") &&
				strings.Contains(out+errs, "behind the cluster's time") {
				return nil
			}
			return fmt.Errorf("gregor %s: code %d\n%s%s", command, code, out, errs)
		})
	}
}
