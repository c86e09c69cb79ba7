package reassign

import (
	"fmt"
	"strings"
	"testing"

	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

func TestPlanDir(t *testing.T) {
	type sizes = map[placement.ID]int64
	large, small := placement.ID{Topic: "large"}, placement.ID{Topic: "small"}
	for want, change := range map[string]func(dirs []changes.LogDir){
		"large to /b; small to /c;": func([]changes.LogDir) {},
		"large to /c; small to /b;": func(dirs []changes.LogDir) { dirs[2].Futures = sizes{large: 1} },
		"no room left for small":    func(dirs []changes.LogDir) { dirs[2].Cordoned = true },
		"/a is offline":             func(dirs []changes.LogDir) { dirs[0].Offline = true },
		"small to /c;": func(dirs []changes.LogDir) {
			dirs[0].Replicas, dirs[0].Futures, dirs[2].Replicas = sizes{}, sizes{small: 1}, sizes{small: 300}
		},
	} {
		dirs := []changes.LogDir{
			{Path: "/a", Replicas: sizes{large: 400, small: 300}},
			{Path: "/b", Disk: placement.Disk{Total: 1000, Free: 700}},
			{Path: "/c", Disk: placement.Disk{Total: 1000, Free: 690}},
		}
		change(dirs)
		plan, err := planDir(dirs, "/a")
		got := fmt.Sprint(err)
		if err == nil {
			for _, m := range plan.Moves {
				got += fmt.Sprintf(" %s to %s;", m.Topic, m.To)
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
