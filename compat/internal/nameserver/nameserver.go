package nameserver

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// Server answers every question for an IPv4 address with 127.0.0.1.
type Server struct {
	resolvConf string
	silences   atomic.Int32
}

// Start starts a server. The error says why this machine or user cannot have one.
func Start(tb testing.TB) (*Server, error) {
	tb.Helper()
	ip := fmt.Sprintf("127.53.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	s := &Server{resolvConf: filepath.Join(tb.TempDir(), "resolv.conf")}
	if err := os.WriteFile(s.resolvConf, []byte("nameserver "+ip+"\n"), 0o644); err != nil {
		tb.Fatal(err)
	}
	if out, err := exec.Command("unshare", "--mount", "mount", "--bind", s.resolvConf, "/etc/resolv.conf").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("a resolv.conf for one process needs root and unshare: %w: %s", err, out)
	}
	conn, err := net.ListenPacket("udp", ip+":53")
	if err != nil {
		return nil, fmt.Errorf("a name server needs root and port 53: %w", err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { s.serve(conn) })
	tb.Cleanup(func() {
		_ = conn.Close() // nothing is buffered
		serving.Wait()
	})
	return s, nil
}

// Name returns an address on 127.0.0.1 with a name in place of the IP address.
func Name(host, addr string) string {
	return fmt.Sprintf("%s.gregor.test:%d", host, netip.MustParseAddrPort(addr).Port())
}

// Wrap returns an executable that becomes program, with this server as its only name server. Of the file systems that
// tests have mounted, the process keeps only the one with dir, because it would otherwise hold them all in use.
func (s *Server) Wrap(tb testing.TB, program, dir string) string {
	tb.Helper()
	script := fmt.Sprintf(`#!/bin/sh
exec unshare --mount --propagation private sh -ec '
for target in $(findmnt --raw --noheadings --output TARGET); do
	case "%s/" in "$target"/*) continue ;; esac
	case "$target" in "%s"/Test*) umount --lazy --no-canonicalize "$target" 2>/dev/null || true ;; esac
done
mount --bind "%s" /etc/resolv.conf
exec "%s" "$@"' sh "$@"
`, dir, filepath.Clean(os.TempDir()), s.resolvConf, program)
	path := filepath.Join(tb.TempDir(), filepath.Base(program))
	// A child that a parallel test forks meanwhile would have the file open for writing, and nobody could execute it.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(script), 0o755); err != nil {
		tb.Fatal(err)
	}
	return path
}

// Silence drops all questions until end is called, so that those who ask wait for their timeout.
func (s *Server) Silence() (end func()) {
	s.silences.Add(1)
	return func() { s.silences.Add(-1) }
}

func (s *Server) serve(conn net.PacketConn) {
	buf := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFrom(buf)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if s.silences.Load() > 0 || m.Unpack(buf[:n]) != nil {
			continue
		}
		m.Response, m.Authoritative, m.Additionals = true, true, nil
		for _, q := range m.Questions {
			if q.Type == dnsmessage.TypeA {
				m.Answers = append(m.Answers, dnsmessage.Resource{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
					Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
				})
			}
		}
		if response, err := m.Pack(); err == nil {
			_, _ = conn.WriteTo(response, from) // the client asks again
		}
	}
}
