package simulation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"gregor/internal/testkit/readertest"
)

// readerPace is the mean pause of the writers whose topics the readers read.
const readerPace = time.Second

// member is where a machine belongs.
type member struct {
	cluster *run
	id      int32
}

// dialNode connects from the machine of the clients to an IP address. Every client of a run connects through it, so
// the checker of each cluster sees all responses.
func (w *world) dialNode(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := w.clients.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	ip, _, _ := net.SplitHostPort(address) // it has just been dialled
	found, _ := w.members.Load(ip)
	m := found.(member)
	return &forgettingConn{Conn: m.cluster.responses.Watch(conn, m.id), cluster: m.cluster}, nil
}

// forgettingConn keeps the checker from holding a response to earlier ones while a log may lose its end.
type forgettingConn struct {
	net.Conn
	cluster *run
}

func (c *forgettingConn) Write(request []byte) (int, error) {
	if c.cluster.mayGoBack.Load() {
		c.cluster.responses.Forget()
	}
	return c.Conn.Write(request)
}

// checkResponses returns the breaches in all clusters. They do not end a run, so that it counts them.
func (w *world) checkResponses() (checked int, err error) {
	for _, r := range w.clusters {
		checked += r.responses.Responses()
		err = errors.Join(err, r.responses.Err())
	}
	return checked, err
}

// readerSettings let retention, compaction and tiering run so often that they meet reads.
func readerSettings() map[string]string {
	every := func(paces time.Duration) string { return fmt.Sprint((paces * readerPace).Milliseconds()) }
	return map[string]string{
		"log.initial.task.delay.ms":           every(1),
		"log.retention.check.interval.ms":     every(3),
		"log.cleaner.backoff.ms":              every(8),
		"remote.log.manager.task.interval.ms": every(8),
	}
}

// startReaders starts the load of package readertest, which runs until the run ends.
func (r *run) startReaders() {
	servers := func() (addresses []string) {
		for _, id := range *r.client.nodes.Load() {
			addresses = append(addresses, fmt.Sprint(hostName(id), ":", port))
		}
		return addresses
	}
	o := readertest.Options{
		Seed: r.options.Seed, Pace: readerPace, Timeout: 2 * shortTimeout, Replicas: int16(r.replicas()), Tiered: true,
		Servers: servers, Dial: r.dial,
	}
	r.await(ErrUnavailable, "starting the readers", maxWait, func() (err error) {
		r.readers, err = readertest.Start(r.ctx, o)
		return err
	})
}
