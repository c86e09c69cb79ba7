package automove

import (
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/internal/admin"
	"gregor/internal/meta"
)

func (w *world) throttleFromConsole() ConsoleThrottle {
	t := ConsoleThrottle{Topics: []string{"t"}, Brokers: []int32{0, 1}, Rate: 5000, Starting: true}
	check(w.t, w.run.storeConsoleThrottle(w.t.Context(), t))
	w.configs[meta.TopicConfigPath("t")] = map[string]string{admin.LeaderListKey: "0:0", admin.FollowerListKey: "0:1"}
	w.configs[controller.BrokerConfigPath("0")] = map[string]string{admin.LeaderRateKey: "5000"}
	return t
}

func TestConsoleThrottleEndsWithItsMovesUnderAnyController(t *testing.T) {
	for failedWrite := range 4 {
		w := newWorld(t, 2)
		w.add(1, 0)
		throttle := w.throttleFromConsole()
		w.wantContains(string(w.run.stored),
			`"console_throttles":[{"topics":["t"],"brokers":[0,1],"rate":5000,"starting":true}]`)
		w.pass(throttleStartTime / 2)
		w.reassign(0, 0, 1)
		throttle.Starting = false
		check(t, w.run.storeConsoleThrottle(t.Context(), throttle))
		w.pass(2 * throttleStartTime)
		w.wantContains(w.configs, "rate:5000")
		w.elect()
		w.writesLeft = failedWrite
		w.work(10 * time.Second)
		w.wantClean()
	}
}

func TestConsoleThrottleWhoseMovesNeverStart(t *testing.T) {
	w := newWorld(t, 2)
	w.add(1, 0)
	w.throttleFromConsole()
	changed := controller.BrokerConfigPath("1")
	w.configs[changed] = map[string]string{admin.LeaderRateKey: "7000"}
	w.pass(throttleStartTime)
	w.wantContains(w.configs, "rate:7000")
	delete(w.configs, changed)
	w.wantClean()
}
