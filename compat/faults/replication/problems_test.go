package replication

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	maxProblems     = 15  // of each level
	maxProblemBytes = 600 // of a line
)

// lastProblems returns the last warnings and errors in a broker's log, with paths relative to its directory. Of a
// message that repeats only the last line is shown, so that it cannot push out the cause.
func lastProblems(log, dir string) string {
	problem := regexp.MustCompile(`(?:level=|\] )(WARN|ERROR) (msg="[^"]*"|.{0,40})`) // of gregor or Kafka
	var lines, messages []string
	repeats, shown := map[string]int{}, map[string]int{}
	for _, line := range slices.Backward(strings.Split(log, "\n")) {
		match := problem.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		level, message := match[1], match[0]
		if repeats[message]++; repeats[message] == 1 && shown[level] < maxProblems {
			shown[level]++
			line = strings.ReplaceAll(line, dir+"/", "")
			lines, messages = append(lines, line[:min(len(line), maxProblemBytes)]), append(messages, message)
		}
	}
	var out strings.Builder
	for i, line := range slices.Backward(lines) {
		fmt.Fprintf(&out, "%d× %s\n", repeats[messages[i]], line)
	}
	return out.String()
}

func TestLastProblemsKeepTheCause(t *testing.T) {
	log := `level=ERROR msg="log is offline" dir=/data/a-0` + "\n" + `level=INFO msg="partition changed"` + "\n"
	for i := range 100 {
		log += fmt.Sprintf("level=WARN msg=\"trying again\" attempt=%d\n", i)
	}
	log += "SIGQUIT: quit\ngoroutine 1 [select]:\n"
	want := "1× level=ERROR msg=\"log is offline\" dir=a-0\n100× level=WARN msg=\"trying again\" attempt=99\n"
	if got := lastProblems(log, "/data"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
