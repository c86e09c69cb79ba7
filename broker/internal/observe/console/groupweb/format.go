package groupweb

import (
	"strconv"
	"strings"

	"gregor/broker/internal/observe/inspect/groupexplain"
)

// stateClass returns the class of the badge for a group's state.
func stateClass(state string) string {
	switch state {
	case "Stable":
		return "ok"
	case "Empty", "Dead":
		return ""
	}
	return "warn"
}

// verdictClass returns the class of the badge for a verdict.
func verdictClass(v groupexplain.Verdict) string {
	switch v {
	case groupexplain.Healthy:
		return "ok"
	case groupexplain.HeldBack, groupexplain.Slow:
		return "warn"
	case groupexplain.Stuck, groupexplain.Gone:
		return "bad"
	}
	return ""
}

// ranges writes sorted partitions as in "0-3, 7".
func ranges(partitions []int32) string {
	var parts []string
	for i := 0; i < len(partitions); i++ {
		first, text := i, strconv.Itoa(int(partitions[i]))
		for i+1 < len(partitions) && partitions[i+1] == partitions[i]+1 {
			i++
		}
		if i > first {
			text += "-" + strconv.Itoa(int(partitions[i]))
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}
