package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/protocol/mirrorapi"
)

func TestTheConsoleShowsLinks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t, webtest.Settings()...)
		console := webtest.For(mirror.broker)
		console.Get("/mirrors").Want(200, "No mirror links")
		console.Get("/topics").Want(200).Without("/mirrors")
		source.fill("t")
		r := linkTo(source.broker.Addr())
		r.Groups = new("<b>")
		mirror.must(mirrorapi.Create, r)
		mirror.await(func(l mirrorapi.Link) bool { return len(l.Topics) == 1 && l.Topics[0].Lag == 0 })
		console.Get("/topics").Want(200, `href="/mirrors"`)
		console.Get("/mirrors?sort=-lag").Want(200, source.broker.Addr(), "mirroring", "3 of 3", "&lt;b&gt;").Without("<b>")
		console.Get("/api/v1/mirrors").Want(200, `"link":"old","name":"t","state":"mirroring"`)
		console.Get("/topics/t/partitions").Want(200, "a mirror of the link old")
		console.Get("/api/v1/topics/t/explain").Want(200, "It has all records of the source.")
		wantText(t, console.Post("/api/v1/topics/t", "x").Body, "mirror")

		source.broker.DeleteTopic("t")
		mirror.awaitState("t", mirrorapi.Failed)
		console.Get("/mirrors?q=failed").Want(200, "deleted at the source")
		console.Get("/topics/t/why").Want(200, "The copy has failed")
	})
}
