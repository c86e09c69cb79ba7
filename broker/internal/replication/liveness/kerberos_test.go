package liveness

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/testkit/tickettest"
	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/initiator"
	"gregor/internal/login/kerberos/krb5conf"
	"gregor/internal/meta"
)

// hungKDC takes all of its time to find that there is no KDC.
type hungKDC struct{ sasl.Mechanism }

func (h hungKDC) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	defer func() { <-ctx.Done() }()
	return h.Mechanism.Authenticate(ctx, address)
}

func dialUntilLogin(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		var header struct {
			Size          uint32
			Key, Version  int16
			CorrelationID uint32
		}
		for binary.Read(server, binary.BigEndian, &header) == nil {
			io.CopyN(io.Discard, server, int64(header.Size-8))
			resp := kmsg.ResponseForKey(header.Key)
			resp.SetVersion(header.Version)
			frame := resp.AppendTo(binary.BigEndian.AppendUint32(make([]byte, 4), header.CorrelationID))
			binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
			server.Write(frame)
		}
	}()
	return client, nil
}

func TestHungKDCSilencesNoBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, confErr := krb5conf.Load(tickettest.Conf(t, ""), func(string) string { return "" })
		client, err := initiator.New(kerberos.Login{
			Principal: tickettest.Broker, ServiceName: "kafka",
			UseKeytab: true, Keytab: tickettest.Keytab(t, tickettest.NewService(tickettest.Broker, 1)),
		}, conf)
		if err := errors.Join(confErr, err); err != nil {
			t.Fatal(err)
		}
		f := &fixture{t: t}
		node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "A", Protocol: "SASL_PLAINTEXT", Host: "b", Port: 1}}}
		f.cache.Set(&cluster.Snapshot{Self: 1, Brokers: []cluster.Broker{{ID: 1, Node: node}, {ID: other, Node: node}}})
		f.Monitor = New(Config{
			Cluster: &f.cache, Listener: "A", Timeout: timeout, Needed: func() bool { return true }, Dial: dialUntilLogin,
			Security: &peers.Security{SASL: func() (sasl.Mechanism, error) { return hungKDC{client}, nil }},
			Logger:   slog.New(slog.DiscardHandler),
		})
		f.Subscribe(func() { f.changes.Add(1) })
		f.Start()
		defer f.Stop()
		f.after(time.Minute, Healthy, 0)
	})
}
