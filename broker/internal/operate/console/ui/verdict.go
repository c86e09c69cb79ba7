package ui

import (
	"html/template"

	"gregor/broker/internal/operate/inspect/groupexplain"
)

// verdictBadge returns the badge of a group or a member. The verdict is a string or a groupexplain.Verdict.
func verdictBadge(verdict any, members int) template.HTML {
	v := groupexplain.Verdict(stringOf(verdict))
	label := v.Label()
	switch {
	case v == "":
		return missing
	case v == groupexplain.Gone && members == 0: // the group itself exists
		label = "no consumers"
	case v == groupexplain.Gone:
		label = "consumer missing"
	}
	return markup(`<span class="badge %s">%s</span>`, VerdictClass(v), label)
}

// VerdictClass returns the class of the badge for a verdict.
func VerdictClass(v groupexplain.Verdict) string {
	switch v {
	case groupexplain.Healthy:
		return "ok"
	case groupexplain.Behind, groupexplain.Affected, groupexplain.HeldBack, groupexplain.Slow:
		return "warn"
	case groupexplain.Stuck, groupexplain.Gone:
		return "bad"
	}
	return ""
}
