package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestListConfigResources(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("one")
	for _, tc := range []struct {
		version int16
		kinds   []int8
		want    map[string]int8
		code    int16
	}{
		{0, nil, map[string]int8{}, 0},
		{1, nil, map[string]int8{"one/2": 2, "0/4": 4, "0/8": 8}, 0},
		{1, []int8{2}, map[string]int8{"one/2": 2}, 0},
		{1, []int8{16, 32}, map[string]int8{}, 0},
		{1, []int8{2, 77}, map[string]int8{}, kerr.UnsupportedVersion.Code},
	} {
		r := kmsg.NewPtrListConfigResourcesRequest()
		r.ResourceTypes = tc.kinds
		resp := kafkatest.Do[*kmsg.ListConfigResourcesResponse](c, tc.version, r)
		got := map[string]int8{}
		for _, res := range resp.ConfigResources {
			got[res.Name+"/"+string(rune('0'+res.Type))] = res.Type
		}
		if resp.ErrorCode != tc.code || len(got) != len(tc.want) {
			t.Errorf("v%d %v: error %d, %v, want %d, %v", tc.version, tc.kinds, resp.ErrorCode, got, tc.code, tc.want)
		}
		for k := range tc.want {
			if _, ok := got[k]; !ok {
				t.Errorf("v%d %v: no %s in %v", tc.version, tc.kinds, k, got)
			}
		}
	}
}
