package integration_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol/mirrorapi"
)

func TestStatusNamesTheQuotaOfTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.SetQuota(quota.Default, quota.Consume, 200)
		source.write("t", strings.Repeat("v", 3000))
		l := mirror.await(func(l mirrorapi.Link) bool { return l.Throttle != "" })
		wantText(t, l.Throttle, "consumer_byte_rate")
		mirror.await(func(l mirrorapi.Link) bool { return strings.Contains(l.Throttle, "=200 of the default client id") })
	})
}
