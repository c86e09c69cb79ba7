package zookeeper

import (
	"context"
	"crypto/x509"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/testkit/certtest"
)

func TestOnlyALastingOutageIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		supervisor := jobs.NewSupervisor(slog.New(slog.DiscardHandler))
		defer supervisor.Stop()
		var down atomic.Bool
		defer Supervise(supervisor, func(ctx context.Context) error {
			if down.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		})()
		for i, step := range []struct {
			down     bool
			seconds  time.Duration
			problems int
		}{{true, 10, 0}, {false, 7, 0}, {true, 25, 1}, {false, 7, 0}} {
			down.Store(step.down)
			<-time.After(step.seconds * time.Second)
			got := supervisor.Check(1)()
			if len(got) != step.problems || len(got) > 0 && (got[0].Kind != problem.ZooKeeperUnreachable || got[0].Fails) {
				t.Errorf("step %d: got %+v", i, got)
			}
		}
	})
}

func TestTheCertificateForZooKeeperIsChecked(t *testing.T) {
	s := new(Session)
	if got := s.CertificateProblems(1); got != nil {
		t.Errorf("without TLS: %v", got)
	}
	id := certtest.NewAuthority(t, "ca").Issue(t, "broker", func(c *x509.Certificate) { c.NotAfter = time.Now() })
	conf, _, err := config.NewServer(config.Layer{Values: map[string]string{
		"zookeeper.connect": "unused.invalid:2181", "zookeeper.ssl.client.enable": "true",
		"zookeeper.ssl.keystore.location": certtest.File(t, id.KeyStore()),
	}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.configure(conf, slog.New(slog.DiscardHandler))
	if got := s.CertificateProblems(1); len(got) != 1 || !strings.Contains(got[0].Fix, "zookeeper.ssl.keystore.location") {
		t.Errorf("got %v, %v", got, err)
	}
}
