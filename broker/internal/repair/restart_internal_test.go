package repair

import (
	"reflect"
	"testing"

	"gregor/broker/controller"
)

func TestAfterRestart(t *testing.T) {
	state := func(leader, epoch int32, isr ...int32) controller.Partition {
		return controller.Partition{
			Leader: leader, LeaderEpoch: epoch, ISR: isr, Version: epoch, ControllerEpoch: 7, Recovering: true,
		}
	}
	const self = 1
	for name, c := range map[string]struct {
		lost          bool
		before, after controller.Partition
	}{
		"follower":                 {false, state(2, 4, 1, 2), state(2, 4, 1, 2)},
		"leader":                   {false, state(1, 4, 1, 2), state(1, 5, 1, 2)},
		"follower, 3 registered":   {false, state(2, 4, 1, 2, 3), state(2, 4, 1, 2, 3)},
		"leader, 3 registered":     {false, state(1, 4, 1, 2, 3), state(3, 5, 1, 2, 3)},
		"lost follower":            {true, state(2, 4, 1, 2), state(2, 5, 2)},
		"lost leader":              {true, state(1, 4, 1, 2), state(-1, 5, 2)},
		"lost, out of sync":        {true, state(2, 4, 2, 3), state(2, 4, 2, 3)},
		"lost, no leader":          {true, state(-1, 4, 1, 2), state(-1, 5, 2)},
		"lost only member":         {true, state(1, 4, 1), state(-1, 5, 1)},
		"lost only member, second": {true, state(-1, 5, 1), state(-1, 5, 1)},
	} {
		got, changed := afterRestart(c.before, self, c.lost, []int32{3})
		if !reflect.DeepEqual(got, c.after) || changed != (c.before.Version != c.after.Version) {
			t.Errorf("%s: got %+v, changed %v; want %+v", name, got, changed, c.after)
		}
	}
}
