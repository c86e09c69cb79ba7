package problem

import (
	"reflect"
	"testing"
)

// A list passes through Join on each broker, and again in the command that collects them.
func TestAGroupsProblemsAreToldOnceHoweverOftenTheyAreJoined(t *testing.T) {
	stuck := Problem{Kind: GroupStuck, Subject: Group("g"), Cause: `group "g" is stuck`, Detail: "on a.", Fix: "see its log"}
	deleted := Problem{
		Kind: UnreadDeleted, Subject: Group("g"), Cause: `retention deleted what group "g" had not read`, Detail: "on b",
		Fix: "clear this report", Command: "gregor repair",
	}
	want := deleted
	want.Cause += ", and the group is stuck"
	want.Detail = "on b. on a."
	want.Fix = "see its log. As for the records, clear this report"
	if got := Join(List{stuck, deleted}); !reflect.DeepEqual(got, List{want}) {
		t.Fatalf("the list is %q, want %q", got, want)
	}
	for _, sources := range []List{{want, stuck}, {stuck, want}, {want, deleted}, {deleted, want}} {
		got := Join(sources)
		if len(got) != 1 || got[0].Cause != want.Cause {
			t.Errorf("%q became %q, want %q", sources, got, want)
		}
	}
}
