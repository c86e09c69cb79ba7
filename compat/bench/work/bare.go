package work

import (
	"errors"
	"runtime"
	"strings"
	"time"

	"gregor/compat/bench/internal/bare"
	"gregor/compat/bench/raw"
)

// besideBareServer runs a load on a fresh topic, and then as a baseline on the server of package bare. The figures of
// that have keys such as ack-6/bare-p50.
func (e *Env) besideBareServer(partitions int, load func(*Env) (Values, error)) (Values, error) {
	// These loads block in system calls, and must not wait for a processor of the runtime after each.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(24))
	v, err := e.withTopic(e.topic(), partitions, func(*raw.Conn) (Values, error) { return load(e) })
	if err != nil {
		return nil, err
	}
	e.AwaitDeletion()
	return v, e.bareBaseline(func() error {
		server, err := bare.Start(e.Dir, !e.Unsynced)
		if err != nil {
			return err
		}
		figures, err := load(e.standIn(server.Addr, server))
		for key, figure := range figures {
			v[strings.Replace(key, "/", "/bare-", 1)] = figure
		}
		return errors.Join(err, server.Close())
	})
}

// besideBulkServer is besideBareServer for large requests. It adds the figures bare-mb and share of the workload.
func (e *Env) besideBulkServer(name string, partitions int, load func(*Env) (Values, error)) (Values, error) {
	v, err := e.withTopic(e.topic(), partitions, func(*raw.Conn) (Values, error) { return load(e) })
	if err != nil {
		return nil, err
	}
	e.AwaitDeletion()
	return v, e.bareBaseline(func() error {
		// The server's goroutines block in system calls, and must not wait for a processor of the runtime after each.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(24))
		server, err := bare.StartBulk(e.Dir, partitions, e.Kind.ServerTLS(), !e.Unsynced)
		if err != nil {
			return err
		}
		figures, err := load(e.standIn(server.Addr, unknownCPU{}))
		v[name+"/bare-mb"] = figures[name+"/mb"]
		v[name+"/share"] = v[name+"/mb"] / figures[name+"/mb"]
		return errors.Join(err, server.Close())
	})
}

// standIn returns a copy whose loads go to a bare server.
func (e *Env) standIn(addr string, server cpuMeter) *Env {
	on := e.sub("bare")
	on.Broker, on.Perf = e.Kind.StandIn(addr), ""
	on.bareServer = server
	return on
}

type cpuMeter interface {
	CPU() (time.Duration, error)
}

// unknownCPU is for a server whose CPU cannot be told from the client's.
type unknownCPU struct{}

func (unknownCPU) CPU() (time.Duration, error) { return 0, nil }
