package consumergroup

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/kafkaerr"
)

func TestRegexSubscription(t *testing.T) {
	f := newFixture(t)
	f.expect(join("A", names(), regex("[bc]")), "1 []")
	f.wrote("5 A, 8 A")
	f.resolve()
	f.wrote("16 [bc], 3")
	f.expect(beat("A", 1), "2 [b0 b1]")
	f.equal("subscribed", f.g.Subscribed("b"), true)

	f.setTopic("c", 1)
	f.equal("due at once", f.resolve(), false)
	f.wait(resolveInterval)
	f.equal("due after a change", f.resolve(), true)
	f.expect(beat("A", 2), "3 [b0 b1 c0]")
	f.wait(resolveInterval)
	f.equal("due without a change", f.resolve(), false)
	f.settings.RegexRefresh = resolveInterval
	f.equal("due when old", f.resolve(), true)
	f.wrote("")

	f.expect(beat("A", 3, names("a", "b")), "4 [a0 a1 a2 a3 b0 b1 c0]")
	f.expect(beat("A", 4, regex("")), "4 [a0 a1 a2 a3 b0 b1]")
	f.wrote("5 A, -16 [bc], 3, 7 A, 6, 8 A")

	f.expect(join("B", names(), regex("c")), "5 []")
	f.resolve()
	f.expect(beat("B", -1), "-1")
	f.wrote("-8 B, -7 B, -5 B, -16 c, 3")
}

func TestRegexIsAskedForOnce(t *testing.T) {
	f := newFixture(t)
	f.expect(join("A", regex("b")), "2 [a0 a1 a2 a3]")
	f.equal("due", fmt.Sprint(f.g.DueRegexes(f.now)), "[b]")
	f.wait(resolveInterval - time.Millisecond)
	f.equal("due while pending", len(f.g.DueRegexes(f.now)), 0)
	f.wait(time.Millisecond)
	f.equal("due without a result", len(f.g.DueRegexes(f.now)), 1)
	f.expect(beat("A", -1), "-1")
	f.apply(f.g.RegexesResolved(f.now, map[string][]string{"b": {"b"}}))
	f.wrote("")
}

func TestRegexWithoutMatchesReleasesTheTarget(t *testing.T) {
	f := newFixture(t)
	f.expect(join("A", names(), regex("a")), "1 []")
	f.resolve()
	f.expect(join("B"), "3 [a2 a3]")
	f.expect(beat("A", 1, regex("nothing")), "3")
	f.resolve()
	f.expect(beat("B", 3), "4 [a0 a1 a2 a3]")
}

func TestRegexLimits(t *testing.T) {
	for expr, want := range map[string]string{
		"[":                                   "`[` is not a valid regular expression: missing closing ].",
		"a)|(b":                               "is not a valid regular expression: unexpected ).",
		strings.Repeat("a", MaxRegexLength+1): "SubscribedTopicRegex has 16385 bytes. Use at most 16384.",
		strings.Repeat(".{1000}", 17):         "expands to 17000 terms",
		"(?i)" + strings.Repeat("[B-\U0001e942]", 9): "has 9 characters that are not ASCII",
		"(?i)" + strings.Repeat(`[B-\x{1e942}]`, 9):  "has 9 characters that are not ASCII",
	} {
		err := CheckHeartbeat(join("A", regex(expr)), nil)
		if got := text(kafkaerr.Message(err)); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f := newFixture(t)
	for i := range MaxRegexes {
		f.send(join(fmt.Sprint(i), names(), regex(fmt.Sprint(i))))
	}
	f.expect(join("A", names(), regex("new")), "INVALID_REGULAR_EXPRESSION")
	f.expect(join("A", names(), regex("0")), "1 []")
	f.expect(beat("1", 1, regex("new")), "1")
}

func TestMatchTopics(t *testing.T) {
	topics := []string{"a", "ab", "b", "ba", "__consumer_offsets"}
	for expr, want := range map[string]string{
		"a": "[a]", "^a": "[a]", "a|ab": "[a ab]", "(?:a)|(?:b)": "[a b]", "a.*?": "[a ab]", `\Qab`: "[ab]",
		".*": "[a ab b ba __consumer_offsets]", "(": "[]",
	} {
		if got := MatchTopics(expr, topics); fmt.Sprint(got) != want {
			t.Errorf("%s matches %v, want %s", expr, got, want)
		}
	}
}

func FuzzRegex(f *testing.F) {
	f.Add("a|ab", "ab")
	f.Add("(a{2,3})*?b", "xaab")
	f.Fuzz(func(t *testing.T, expr, name string) {
		anchored, err := regexp.Compile(`\A(?:` + expr + `)\z`)
		if checkSyntax(expr) != nil || err != nil {
			return
		}
		if got := MatchTopics(expr, []string{name}) != nil; got != anchored.MatchString(name) {
			t.Errorf("%q matches %q: got %v", expr, name, got)
		}
	})
}
