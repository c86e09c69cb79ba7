package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const (
	first, second = "192.0.2.1", "192.0.2.2"
	vanished      = "192.0.2.8" // drops packets
	refusing      = "192.0.2.9"
	silent        = "silent" // in place of addresses: DNS does not respond
)

// fake is a network whose servers send their address. A name without an entry does not exist.
type fake struct {
	Network
	names sync.Map
	delay time.Duration // of each lookup
}

func (f *fake) LookupNetIP(ctx context.Context, _, name string) (ips []netip.Addr, err error) {
	entry, exists := f.names.Load(name)
	delay := f.delay
	if entry == silent {
		delay = 10 * time.Second
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(delay):
	}
	if !exists || entry == silent {
		return nil, &net.DNSError{Name: name, Err: "no answer", IsNotFound: !exists}
	}
	for address := range strings.FieldsSeq(entry.(string)) {
		ips = append(ips, netip.MustParseAddr(address))
	}
	return ips, nil
}

func (f *fake) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(address)
	switch ip {
	case vanished:
		<-ctx.Done()
		return nil, ctx.Err()
	case refusing:
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	go server.Write([]byte(ip))
	return client, nil
}

type fixture struct {
	*Hosts
	fake
	t   *testing.T
	log bytes.Buffer
}

func inBubble(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.Hosts = NewHosts(&f.fake, slog.New(slog.NewTextHandler(&f.log, nil)))
		defer f.Close()
		test(t, f)
	})
}

// reach dials a name, which must lead to ip within the limit.
func (f *fixture) reach(name, ip string, limit time.Duration) net.Conn {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), limit+time.Millisecond)
	defer cancel()
	c, err := f.Hosts.DialContext(ctx, "tcp", name+":9092")
	if err != nil {
		f.t.Fatalf("dialing %s: %v", name, err)
	}
	got := make([]byte, len(ip))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != ip {
		f.t.Fatalf("%s leads to %s, want %s; error %v", name, got, ip, err)
	}
	return c
}

func isClosed(c net.Conn) bool {
	synctest.Wait()
	return c.SetDeadline(time.Time{}) != nil
}

func TestPeerThatWasNeverDialedIsReachedWithoutDNS(t *testing.T) {
	for name, fail := range map[string]func(*fixture){
		"silent":   func(f *fixture) { f.names.Store("n1", silent) },
		"NXDOMAIN": func(f *fixture) { f.names.Delete("n1") },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, f *fixture) {
				f.names.Store("n1", first)
				f.Follow(func() []string { return []string{"n1", second} })
				synctest.Wait()
				fail(f)
				c := f.reach("n1", first, lookupPatience)
				time.Sleep(time.Hour)
				f.reach("n1", first, lookupPatience)
				problems := f.Outage().Problems(2)
				if len(problems) != 1 || problems[0].Fails || !strings.Contains(problems[0].String(), "cannot resolve n1 and") {
					t.Errorf("problems are %v, want a warning about n1", problems)
				}
				f.names.Store("n1", first)
				time.Sleep(15 * time.Second)
				if problems := f.Outage().Problems(2); problems != nil || isClosed(c) {
					t.Errorf("after the outage: problems %v, connection closed %v", problems, isClosed(c))
				}
				f.Close()
				if log := f.log.String(); strings.Count(log, "WARN") != 1 || strings.Count(log, "INFO") != 1 {
					t.Errorf("want one line for the outage and one for its end:\n%s", log)
				}
			})
		})
	}
}

func TestNameOfAStoppedNodeIsNoOutage(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fixture) {
		f.Follow(func() []string { return nil })
		for range 10 {
			var dns *net.DNSError
			if _, err := f.Hosts.DialContext(t.Context(), "tcp", "n1:9092"); !errors.As(err, &dns) {
				t.Fatalf("error is %v, want that of DNS", err)
			}
			time.Sleep(tick)
		}
		if o := f.Outage(); o.Cause != nil {
			t.Errorf("outage is %v", o)
		}
	})
}

func TestDialFollowsAMove(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fixture) {
		f.names.Store("n1", first)
		old := f.reach("n1", first, 0)
		f.names.Store("n1", second)
		if c := f.reach("n1", second, 0); !isClosed(old) || isClosed(c) {
			t.Error("want only the connection to the old address closed")
		}
	})
}

func TestDialDoesNotWaitForAnOldAddressWhenDNSIsSlow(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fixture) {
		f.delay = time.Second
		f.names.Store("n1", vanished)
		if _, err := f.Resolve(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		f.names.Store("n1", second)
		f.reach("n1", second, f.delay)
	})
}

func TestAddressThatAnotherNodeTookIsGivenUp(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fixture) {
		f.names.Store("n1", first)
		f.names.Store("alias", first)
		f.names.Store("n2", second)
		c := f.reach("n1", first, 0)
		shared := f.reach("alias", first, 0)
		f.reach("n2", second, 0)
		f.names.Delete("n1")
		f.names.Store("n2", first)
		f.reach("n2", first, 0)
		if !isClosed(c) || isClosed(shared) {
			t.Error("want only the connection of the name that DNS no longer confirms closed")
		}
		if _, err := f.Hosts.DialContext(t.Context(), "tcp", "n1:9092"); err == nil {
			t.Error("n1 leads to n2")
		}
	})
}

func TestDialTriesAllAddresses(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fixture) {
		f.names.Store("n1", refusing+" "+vanished+" "+first)
		f.reach("n1", first, nextAddressAfter)
		f.names.Store("n1", refusing)
		if _, err := f.Hosts.DialContext(t.Context(), "tcp", "n1:9092"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("error is %v, want the refusal, by which heartbeats tell a dead broker", err)
		}
	})
}
