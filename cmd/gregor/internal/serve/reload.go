package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"time"
)

// `gregor config reload` and `gregor serve` meet at a Unix socket that is named after the broker's process. Each
// connection is one request with one JSON response, so a result cannot be stale or reach the wrong caller. Nothing is
// written to the data directory, so a reload works when its disk is full. As for SIGHUP, the caller must be root or the
// broker's user. The kernel's peer credentials prove that, and let the caller verify which process answers.
// The image's health check uses the same socket.

const (
	reloadRequest = 'R'
	healthRequest = 'H'

	ioTimeout     = 5 * time.Second
	acceptBackoff = 100 * time.Millisecond
)

// ErrNoReloadSocket means that the process does not take requests, for example because it embeds the broker.
var ErrNoReloadSocket = errors.New("no control socket")

// ReloadedSetting is a setting that has a new value. A nil value is not set.
type ReloadedSetting struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

// ReloadResult says what became of the settings that changed.
type ReloadResult struct {
	Applied     []ReloadedSetting `json:"applied"`
	NeedRestart []ReloadedSetting `json:"need_restart"`
	// NoEffect has only keys, because the value of an unknown key may be a secret.
	NoEffect   []string     `json:"no_effect"`
	Overridden []Overridden `json:"overridden,omitempty"`
}

// Overridden is a change that dynamic settings hide, with the commands that remove them.
type Overridden struct {
	ReloadedSetting
	Fixes []string `json:"fixes"`
}

type response struct {
	ReloadResult ReloadResult `json:"result"`
	Health       Health       `json:"health,omitzero"`
	Error        string       `json:"error,omitempty"`
}

// credentials identify the process at the other end of a socket.
type credentials struct{ pid, uid int }

// ReloadServer answers the reload requests for this process.
type ReloadServer struct {
	listener *net.UnixListener
	cancel   context.CancelFunc
	done     chan struct{}
	notReady func() string
	wasReady bool
}

// ListenForReloads starts a server that calls reload once for each request, one at a time. For a health check it
// calls notReady, which returns "" if the broker is ready.
func ListenForReloads(reload func(context.Context) (ReloadResult, error), notReady func() string) (*ReloadServer, error) {
	listener, err := listen(&net.UnixAddr{Name: address(os.Getpid())})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &ReloadServer{listener: listener, cancel: cancel, done: make(chan struct{}), notReady: notReady}
	go s.serve(ctx, reload)
	return s, nil
}

// Close cancels the request in progress and waits for it.
func (s *ReloadServer) Close() {
	s.cancel()
	s.listener.Close()
	<-s.done
}

func (s *ReloadServer) serve(ctx context.Context, reload func(context.Context) (ReloadResult, error)) {
	defer close(s.done)
	for ctx.Err() == nil {
		if conn, err := s.listener.AcceptUnix(); err == nil {
			s.answer(ctx, conn, reload)
			continue
		}
		select { // closed, or out of file descriptors for now
		case <-ctx.Done():
		case <-time.After(acceptBackoff):
		}
	}
}

func (s *ReloadServer) answer(ctx context.Context, conn *net.UnixConn, reload func(context.Context) (ReloadResult, error)) {
	defer conn.Close()
	var r response
	caller, err := peer(conn)
	switch {
	case err != nil:
	case caller.uid != 0 && caller.uid != os.Geteuid():
		err = fmt.Errorf("user %d may not reload this broker; run the command as user %d or root", caller.uid, os.Geteuid())
	default:
		switch awaitRequest(conn) {
		case reloadRequest:
			r.ReloadResult, err = reload(ctx)
		case healthRequest:
			problem := s.notReady()
			s.wasReady = s.wasReady || problem == ""
			r.Health = Health{Problem: problem, Starting: !s.wasReady}
		default:
			return
		}
	}
	if err != nil {
		r.Error = err.Error()
	}
	// A caller that has gone needs no response.
	_ = conn.SetDeadline(time.Now().Add(ioTimeout))
	_ = json.NewEncoder(conn).Encode(r)
}

// awaitRequest returns the request, which the caller sends once it has identified this process, or else 0.
func awaitRequest(conn net.Conn) byte {
	_ = conn.SetDeadline(time.Now().Add(ioTimeout)) // if this fails, so does Read
	var request [1]byte
	_, _ = conn.Read(request[:])
	return request[0]
}

// RequestReload asks the broker in a process to reload its settings and waits for the result. If the broker has
// rejected only a file with a secret, there is both a result and an error.
func RequestReload(pid int, timeout time.Duration) (ReloadResult, error) {
	r, err := exchange(pid, reloadRequest, timeout)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ReloadResult{}, fmt.Errorf("process %d did not answer within %v and may still reload; "+
			"see its log, or use a longer --timeout", pid, timeout)
	case err != nil:
		return ReloadResult{}, err
	case r.Error != "":
		return r.ReloadResult, errors.New(r.Error)
	}
	return r.ReloadResult, nil
}

func exchange(pid int, request byte, timeout time.Duration) (r response, err error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: address(pid)})
	if err != nil {
		return r, fmt.Errorf("process %d has %w: %w", pid, ErrNoReloadSocket, err)
	}
	defer conn.Close()
	server, err := peer(conn)
	if err != nil {
		return r, err
	}
	if server.pid != pid {
		return r, fmt.Errorf("process %d holds the control socket of process %d; use SIGHUP instead", server.pid, pid)
	}
	// A server that refuses this user hangs up without reading, so only the response tells what happened.
	_ = conn.SetDeadline(time.Now().Add(timeout))
	_, _ = conn.Write([]byte{request})
	if err := json.NewDecoder(conn).Decode(&r); err != nil {
		return r, fmt.Errorf("process %d did not answer, so see its log for the result: %w", pid, err)
	}
	return r, nil
}

func peer(conn *net.UnixConn) (c credentials, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return c, err
	}
	controlErr := raw.Control(func(fd uintptr) { c, err = peerCredentials(int(fd)) })
	return c, errors.Join(controlErr, err)
}
