package quorum

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/quorum/formation"
	"gregor/internal/config"
)

func TestNodeWaitsForItsNameToResolve(t *testing.T) {
	mistake := errors.New("several entries")
	for name, c := range map[string]struct {
		err, want     error
		lasts, waited time.Duration
	}{
		"late":    {err: formation.ErrNoOwnName, lasts: 10 * time.Second, waited: 10 * time.Second},
		"never":   {formation.ErrNoOwnName, formation.ErrNoOwnName, time.Hour, namesWait + namesInterval},
		"mistake": {err: mistake, want: mistake, lasts: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := awaitOwnName(t.Context(), slog.New(slog.DiscardHandler), func(string) {}, "", func() (string, error) {
				if time.Since(began) < c.lasts {
					return "", c.err
				}
				return "a:9092", nil
			})
			if !errors.Is(err, c.want) || time.Since(began) != c.waited {
				t.Errorf("%s: got %v after %v", name, err, time.Since(began))
			}
		})
	}
}

func TestNodeDoesNotTakeAnotherEntryFromStaleNames(t *testing.T) {
	for stale, want := range map[time.Duration]string{10 * time.Second: "a:9092", time.Hour: "b:9092"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			got, err := awaitOwnName(t.Context(), slog.New(slog.DiscardHandler), func(string) {}, "a:9092", func() (string, error) {
				if time.Since(began) < stale {
					return "b:9092", nil
				}
				return "a:9092", nil
			})
			if got != want || err != nil {
				t.Errorf("with names that are stale for %v: got %s, %v", stale, got, err)
			}
		})
	}
}

func TestWarningOfALoopbackListener(t *testing.T) {
	for _, c := range []struct {
		bound, list string
		warns       bool
	}{
		{"127.0.1.1", "a:1,b:1,c:1", true},
		{"0.0.0.0", "a:1,b:1,c:1", false},
		{"127.0.1.1", "a:1,a:2,a:3", false},
		{"127.0.0.1", "localhost:1,127.0.0.2:1,[::1]:1", false},
	} {
		var log strings.Builder
		nodes := strings.Split(c.list, ",")
		warnOfLoopback(slog.New(slog.NewTextHandler(&log, nil)), &net.TCPAddr{IP: net.ParseIP(c.bound), Port: 1},
			config.Cluster{Nodes: nodes, Address: nodes[0]})
		if (log.Len() > 0) != c.warns {
			t.Errorf("%+v: logged %q", c, log.String())
		}
	}
}

func TestSwappedDiskTakesTheEntryWithTheHostnameAtOnce(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	entry := name + ".example:9092"
	waits := func(reason string) { t.Fatalf("the node waits: %s", reason) }
	find := func() (string, error) { return entry, nil }
	if got, err := awaitOwnName(t.Context(), slog.New(slog.DiscardHandler), waits, "a:9092", find); got != entry {
		t.Errorf("got %s, %v", got, err)
	}
}
