package zk

import (
	"net"
	"sync"
	"testing"
)

// proxy stands between a tree and ZooKeeper.
type proxy struct {
	addr, target string
	running      sync.WaitGroup

	mu       sync.Mutex
	open     map[net.Conn]bool
	shut     bool
	skip     int           // answers that pass before the one that is dropped, with its connection
	dropping bool          // the answer after those
	stalled  chan struct{} // not nil: nothing passes before it is closed
}

func startProxy(t *testing.T, target string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{addr: l.Addr().String(), target: target, open: map[net.Conn]bool{}}
	p.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(c) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		p.stall(false)
		p.cut(true)
		p.running.Wait()
	})
	return p
}

// drop has an answer of ZooKeeper lost: what was asked is done, the connection ends.
func (p *proxy) drop(skip int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.skip, p.dropping = skip, true
}

// dropped says that it was.
func (p *proxy) dropped() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.dropping
}

// stall holds everything back, as a ZooKeeper that stands still.
func (p *proxy) stall(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case on && p.stalled == nil:
		p.stalled = make(chan struct{})
	case !on && p.stalled != nil:
		close(p.stalled)
		p.stalled = nil
	}
}

// cut ends all connections, and each new one, until it is called with false.
func (p *proxy) cut(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shut = on; on {
		for c := range p.open {
			_ = c.Close()
		}
	}
}

func (p *proxy) serve(from net.Conn) {
	defer from.Close()
	to, err := net.Dial("tcp", p.target)
	if err != nil {
		return
	}
	defer to.Close()
	p.mu.Lock()
	if p.shut {
		p.mu.Unlock()
		return
	}
	p.open[from], p.open[to] = true, true
	p.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { p.pump(from, to, false) })
	both.Go(func() { p.pump(to, from, true) })
	both.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, from)
	delete(p.open, to)
}

func (p *proxy) pump(from, to net.Conn, answers bool) {
	defer from.Close()
	defer to.Close()
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if err != nil || !p.pass(answers) {
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
	}
}

// pass waits while nothing may pass, and says whether this does.
func (p *proxy) pass(answer bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.stalled != nil {
		stalled := p.stalled
		p.mu.Unlock()
		<-stalled
		p.mu.Lock()
	}
	if !answer || !p.dropping {
		return true
	}
	p.skip--
	p.dropping = p.skip >= 0
	return p.dropping
}
