package integration_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/mirrorapi"
)

func TestRefusedPasswordIsPausedUntilAnUpdate(t *testing.T) {
	source, mirror := start(t, brokertest.WithUsers("admin", "copy")...), start(t)
	source.Client = source.broker.DialAs("admin")
	source.fill("t")
	request := loginAt(source, "copy")
	mirror.must(mirrorapi.Create, request)
	mirror.awaitValues("t", "a", "b", "c")

	mirror.broker.Stop()
	source.broker.MustReload(brokertest.WithUsers("admin")...)
	mirror = startIn(t, mirror.broker.DataDir())
	mirror.await(func(l mirrorapi.Link) bool { return strings.Contains(l.Reason, "until gregor mirror update old") })
	if n := brokertest.Part[*listeners.Set](source.broker).Stats()[0].FailedLogins; n > 2 {
		t.Errorf("the source has counted %d failed logins", n)
	}

	source.broker.MustReload(brokertest.WithUsers("admin", "copy")...)
	source.write("t", "d")
	mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Source: request.Source})
	mirror.awaitValues("t", "a", "b", "c", "d")
}
