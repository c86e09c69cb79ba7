package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
)

func TestLinkGoesOnAfterARestoreThatLostNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := []string{"gregor.remote.url", "file://" + t.TempDir(), "gregor.backup.restore.if.empty", "force"}
		source, mirror := start(t, settings...), start(t)
		settings = append(settings, "listeners", "PLAINTEXT://"+source.broker.Addr())
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		values := []string{"a", "b", "c"}
		for _, value := range []string{"d", "e"} {
			mirror.awaitValues("t", values...)
			brokertest.Must(t, source.broker.Shutdown(t.Context()))
			source = start(t, settings...)
			source.write("t", value)
			values = append(values, value)
		}
		mirror.awaitValues("t", values...)
		source.commit("g", 4)
		mirror.awaitOffset("g", 4)
		mirror.awaitState("t", mirrorapi.Mirroring)

		source.broker.Kill() // the copy may have more than the backup
		source = start(t, settings...)
		wantText(t, mirror.awaitState("t", mirrorapi.Failed).Reason, "another cluster", link.OtherClusterAdvice)
		mirror.refuses(mirrorapi.Update, linkTo(source.broker.Addr()), link.OtherClusterAdvice)

		kafkatest.Do[*kmsg.DeleteTopicsResponse](mirror.broker.Dial(), 4, kafkatest.DeleteTopicsRequest("t"))
		mirror.must(mirrorapi.Delete, named())
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		source.write("t", "after the skipped offsets")
		mirror.awaitValues("t", source.CommittedValues("t", 0)...)
	})
}
