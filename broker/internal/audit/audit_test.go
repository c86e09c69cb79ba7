package audit

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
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
	for i := range 3 * linesPerMinute {
		l.Denied(denial(fmt.Sprint(i)))
	}
	l.LoginFailed(from(1), "PLAIN", "a", "wrong password")
	l.Changed("ACL added", slog.String("by", "admin"))
	*now = now.Add(time.Minute)
	l.Denied(denial("last"))
	got := out.String()
	if n := strings.Count(got, "\n"); n != linesPerMinute+3 || !strings.HasSuffix(got, "others_not_logged=2000\n") {
		t.Errorf("got %d lines, ending in %s", n, got[len(got)-200:])
	}
	if recent := l.RecentDenials(); len(recent) != remembered || recent[0].ResourceName != "last" {
		t.Errorf("got %d denials, the latest %+v", len(recent), recent[0])
	}
	var total int64
	l.DenialCounts(func(_ kmsg.ACLResourceType, _ kmsg.ACLOperation, n int64) { total += n })
	if total != 3*linesPerMinute+1 {
		t.Errorf("counted %d denials", total)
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
