package wire

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pipeBytes is the largest pipe that Linux gives to any user by default (fs.pipe-max-size).
	pipeBytes = 1 << 20
	// maxPipes keeps a server to an eighth of what the pipes of one user may hold (fs.pipe-user-pages-soft).
	maxPipes = 8
	// minPiped is the smallest range that takes a pipe, which costs two more system calls.
	minPiped = 256 << 10
	// pipeRetry keeps a system that refuses pipes from being asked for every response.
	pipeRetry = time.Second
)

// pipe carries references to a file's pages to a socket. sendfile does the same through a pipe of 64 KiB, so it
// returns to the file after each packet, and drops the pages that a full socket has not taken.
type pipe struct {
	r, w int
	held int // bytes
}

func openPipe() *pipe {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
		return nil
	}
	p := &pipe{r: ends[0], w: ends[1]}
	if _, err := unix.FcntlInt(uintptr(p.w), unix.F_SETPIPE_SZ, pipeBytes); err != nil {
		p.close()
		return nil
	}
	return p
}

func (p *pipe) close() {
	unix.Close(p.r) //nolint:errcheck // nothing is lost with a pipe
	unix.Close(p.w) //nolint:errcheck // likewise
}

// sendfile is unix.Sendfile, which it calls if p is nil. The pipe keeps what the socket does not take, so the next call
// must be for the rest of the same range.
func (p *pipe) sendfile(socket, file int, offset *int64, count int) (int, error) {
	if p != nil && p.held == 0 && count >= minPiped {
		from := *offset
		// Errors are left to sendfile, which may work where splice is forbidden. So is the last byte: a truncation
		// can zero pages in the pipe, and such a range must end early.
		if n, err := unix.Splice(file, &from, p.w, nil, min(count-1, pipeBytes), 0); err == nil {
			p.held = int(n)
		}
	}
	if p == nil || p.held == 0 {
		return unix.Sendfile(socket, file, offset, count)
	}
	n, err := unix.Splice(p.r, nil, socket, nil, p.held, 0)
	if err != nil {
		return 0, err
	}
	p.held -= int(n)
	*offset += int64(n)
	return int(n), nil
}

// pipePool holds the pipes of a server. They are opened on demand, and nobody waits for one.
type pipePool struct {
	mu     sync.Mutex
	idle   []*pipe
	opened int
	failed time.Time
}

// get returns an empty pipe, or nil.
func (pool *pipePool) get(open func() *pipe) *pipe {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if last := len(pool.idle) - 1; last >= 0 {
		p := pool.idle[last]
		pool.idle = pool.idle[:last]
		return p
	}
	if pool.opened == maxPipes || time.Since(pool.failed) < pipeRetry {
		return nil
	}
	p := open()
	if p == nil {
		pool.failed = time.Now()
		return nil
	}
	pool.opened++
	return p
}

// put takes back the result of get. A pipe that is not empty is closed, or its bytes would reach another client.
func (pool *pipePool) put(p *pipe) {
	if p == nil {
		return
	}
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if p.held == 0 {
		pool.idle = append(pool.idle, p)
		return
	}
	p.close()
	pool.opened--
}

// close is called when no pipe is in use any more.
func (pool *pipePool) close() {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	for _, p := range pool.idle {
		p.close()
	}
	pool.idle = nil
}
