package audit

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/recent"
)

func newLog() (*Log, *strings.Builder, *time.Time) {
	out, now := new(strings.Builder), time.Unix(1_700_000_000, 0)
	return New(slog.New(slog.NewTextHandler(out, nil)), func() time.Time { return now }), out, &now
}

func from(port int) Client {
	return Client{Listener: "EXTERNAL", Address: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: port}}
}

func denial(name string) Denial {
	return Denial{
		Client: from(1), Principal: "User:a", Operation: kmsg.ACLOperationRead,
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name,
	}
}

func TestRepeatsAreCounted(t *testing.T) {
	l, out, now := newLog()
	for port := range 5 {
		l.Login(from(port), "PLAIN", "User:a")
	}
	*now = now.Add(time.Minute)
	l.Login(from(9), "PLAIN", "User:a")
	if got := out.String(); strings.Count(got, "\n") != 2 || !strings.HasSuffix(got, "repeats=4\n") {
		t.Errorf("got %s", got)
	}
}

func TestAFloodIsLimitedAndHidesNoOtherKind(t *testing.T) {
	l, out, now := newLog()
	for i := range 3 * recent.LinesPerMinute {
		d := denial("t")
		d.Principal = fmt.Sprint("User:", i)
		l.Denied(d)
	}
	l.LoginFailed(from(1), "PLAIN", "a", "wrong password")
	l.Changed("ACL added", slog.String("by", "admin"))
	*now = now.Add(time.Minute)
	l.Denied(denial("last"))
	got := out.String()
	if n := strings.Count(got, "\n"); n != recent.LinesPerMinute+3 || !strings.HasSuffix(got, "others_not_logged=2000\n") {
		t.Errorf("got %d lines, ending in %s", n, got[len(got)-200:])
	}
	if all := l.RecentDenials(); len(all) != recent.Remembered || all[0].ResourceName != "last" {
		t.Errorf("got %d denials, the latest %+v", len(all), all[0])
	}
	var total int64
	l.DenialCounts(func(_ kmsg.ACLResourceType, _ kmsg.ACLOperation, n int64) { total += n })
	if total != 3*recent.LinesPerMinute+1 {
		t.Errorf("counted %d denials", total)
	}
}

func TestAnotherReasonIsNoRepeat(t *testing.T) {
	l, out, _ := newLog()
	for port := range 20 {
		l.LoginFailed(from(1), "OAUTHBEARER", "", "wrong audience")
		l.LoginFailed(from(1), "OAUTHBEARER", "", fmt.Sprintf("expired %d seconds ago", port))
		l.LoginFailed(from(1), "SSL", "", fmt.Sprintf("read tcp 10.0.0.1:%d: connection reset", port))
		l.LoginFailed(from(1), "SSL", "", "unknown authority")
	}
	if got := out.String(); strings.Count(got, "\n") != 4 || !strings.Contains(got, "expired") {
		t.Errorf("want a line for each of four reasons, got:\n%s", got)
	}

	for i := range 3 * recent.Remembered {
		l.LoginFailed(from(1), "OAUTHBEARER", "", "unknown key "+string(rune('一'+i)))
	}
	if kept, lines := len(l.failures.All()), strings.Count(out.String(), "\n"); kept > recent.Remembered || lines > recent.LinesPerMinute {
		t.Errorf("reasons that a client chooses left %d entries and %d lines", kept, lines)
	}
}

func TestAClientCannotForgeOrInflateALine(t *testing.T) {
	l, out, _ := newLog()
	text := "a\nlevel=INFO msg=login \x1b[2J" + strings.Repeat("é", 1<<20)
	c := from(1)
	c.ID = text
	l.LoginFailed(c, text, text, text)
	if got := out.String(); strings.Count(got, "\n") != 1 || strings.Contains(got, "\x1b") || len(got) > 4096 {
		t.Errorf("got %.5000q", got)
	}
}

func TestNilLog(t *testing.T) {
	var l *Log
	l.Login(Client{}, "", "")
	l.LoginFailed(Client{}, "", "", "")
	l.Denied(Denial{})
	l.Changed("", slog.Attr{})
	l.DenialCounts(nil)
	if l.RecentDenials() != nil {
		t.Error("a nil log has denials")
	}
}

func TestOneClientCannotSilenceOthers(t *testing.T) {
	l, out, _ := newLog()
	other := Client{Address: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2)}}
	deny := func(c Client, principal, name string) {
		d := denial(name)
		d.Client, d.Principal = c, principal
		l.Denied(d)
	}
	flood := func(prefix string) {
		for i := range 2 * recent.LinesPerMinute {
			name := fmt.Sprint(prefix, i)
			deny(from(1), "User:a", name)
			deny(from(1), "User:ANONYMOUS", name)
			l.LoginFailed(from(1), "PLAIN", name, "unknown user")
			l.Login(Client{Address: &net.TCPAddr{IP: net.IPv4(10, 1, byte(i>>8), byte(i))}}, "PLAIN", "User:a")
		}
	}
	deny(from(1), "User:b", "before")
	flood("x")
	deny(from(1), "User:b", "between")
	deny(other, "User:ANONYMOUS", "anonymous")
	l.LoginFailed(other, "PLAIN", "admin", "wrong password")
	l.Login(other, "PLAIN", "User:admin")
	flood("y")
	for _, want := range []string{"name=between", "name=anonymous", "user=admin", "principal=User:admin"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no line has %s", want)
		}
	}
	for _, want := range []string{"before", "between", "anonymous"} {
		if !slices.ContainsFunc(l.RecentDenials(), func(d RecentDenial) bool { return d.ResourceName == want }) {
			t.Errorf("the denial %q is forgotten", want)
		}
	}
}
