package campaign

import "testing"

func TestCoverageListsWhatNoSeedHasReached(t *testing.T) {
	var c Coverage
	for _, profile := range []string{
		"mode: set\nlog/a.go:1.2,3.4 2 1\nlog/a.go:5.2,6.4 1 0\nlog/a.go:8.2,9.4 1 0\n",
		"mode: set\nlog/a.go:1.2,3.4 2 0\nlog/a.go:5.2,6.4 1 1\nlog/a.go:8.2,9.4 1 0\n",
	} {
		if err := c.Add(profile); err != nil {
			t.Fatal(err)
		}
	}
	const want = "lines that no seed has reached:\n    log/a.go: 8-9\n" +
		"statements that were reached:\n     75% of     4 in log\n"
	if got := c.String(); got != want {
		t.Errorf("got the report\n%s\nwant\n%s", got, want)
	}
	if err := c.Add("log/a.go:1.2"); err == nil {
		t.Error("a profile that is cut off was accepted")
	}
}
