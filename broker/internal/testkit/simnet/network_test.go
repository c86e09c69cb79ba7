package simnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// pair is a connection from the machine "a" to the machine "b".
type pair struct {
	*testing.T
	network        *Network
	a, b           *Host
	client, server net.Conn
}

func withPair(t *testing.T, test func(p pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := pair{T: t, network: New(1)}
		p.a, p.b = p.network.Boot("a"), p.network.Boot("b")
		l, err := p.b.Listen(t.Context(), "tcp", ":1")
		p.want(err, nil)
		p.client, err = p.a.DialContext(t.Context(), "tcp", "b:1")
		p.want(err, nil)
		p.server, err = l.Accept()
		p.want(err, nil)
		test(p)
	})
}

func (p pair) want(got, want error) {
	p.Helper()
	if !errors.Is(got, want) {
		p.Fatalf("got the error %v, want %v", got, want)
	}
}

func (p pair) send(text string) {
	_, err := io.WriteString(p.server, text)
	p.want(err, nil)
}

// receive reads for a minute at most.
func (p pair) receive(text string, end error) {
	p.Helper()
	p.want(p.client.SetDeadline(time.Now().Add(time.Minute)), nil)
	got, err := io.ReadAll(p.client)
	if string(got) != text {
		p.Fatalf("received %q, want %q", got, text)
	}
	p.want(err, end)
}

func (p pair) dial(address string) error {
	ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
	defer cancel()
	_, err := p.a.DialContext(ctx, "tcp", address)
	return err
}

func TestACutHoldsBytesBackUntilItHeals(t *testing.T) {
	withPair(t, func(p pair) {
		p.network.Cut("a", "b")
		p.send("one ")
		p.send("two")
		p.want(p.server.Close(), nil)
		p.receive("", os.ErrDeadlineExceeded)
		p.want(p.dial("b:1"), context.DeadlineExceeded)
		time.AfterFunc(time.Second, p.network.Heal)
		p.receive("one two", nil)
		p.want(p.dial("b:1"), nil)
	})
}

func TestAKilledProcessResetsAndRefuses(t *testing.T) {
	withPair(t, func(p pair) {
		p.send("before")
		p.b.Kill()
		p.send("after")
		p.receive("before", syscall.ECONNRESET)
		p.want(p.dial("b:1"), syscall.ECONNREFUSED)
	})
}

func TestAMachineWithoutPowerIsSilentUntilItBoots(t *testing.T) {
	withPair(t, func(p pair) {
		p.send("in flight")
		p.b.PowerOff()
		p.receive("", os.ErrDeadlineExceeded)
		p.want(p.dial("b:1"), context.DeadlineExceeded)
		p.network.Boot("b")
		p.receive("", syscall.ECONNRESET)
	})
}

func TestASilentNameServerAffectsOnlyNames(t *testing.T) {
	withPair(t, func(p pair) {
		p.network.SilenceDNS(true)
		if err, ok := errors.AsType[*net.DNSError](p.dial("b:1")); !ok || !err.IsTimeout {
			p.Fatalf("got %v, want a timeout of the lookup", err)
		}
		p.want(p.dial(p.network.Address("b").String()+":1"), nil)
		p.network.SilenceDNS(false)
		p.want(p.dial("b:1"), nil)
	})
}

func TestAWriteWaitsForRoomInTheBuffer(t *testing.T) {
	withPair(t, func(p pair) {
		p.network.SetBufferSize(4)
		p.want(p.client.SetWriteDeadline(time.Now().Add(time.Second)), nil)
		n, err := p.client.Write([]byte("abcdef"))
		p.want(err, os.ErrDeadlineExceeded)
		if n != 4 {
			p.Fatalf("%d bytes were written into a buffer of 4", n)
		}
		p.want(p.client.SetWriteDeadline(time.Time{}), nil)
		go func() {
			_, _ = p.client.Write([]byte("efghijklm"))
			_ = p.client.Close()
		}()
		if got, err := io.ReadAll(p.server); string(got) != "abcdefghijklm" || err != nil {
			p.Fatalf("read %q with the error %v, want all bytes in order", got, err)
		}
	})
}

func TestClosingEndsAWriteThatWaits(t *testing.T) {
	withPair(t, func(p pair) {
		p.network.SetBufferSize(1)
		time.AfterFunc(time.Second, func() { _ = p.client.Close() })
		_, err := p.client.Write([]byte("ab"))
		p.want(err, net.ErrClosed)
	})
}
