package krb5conf

import (
	"reflect"
	"slices"
	"testing"
)

func TestSummaryRoundTrip(t *testing.T) {
	want := Summary{
		DefaultRealm: "A.TEST", KDCs: map[string][]string{"A.TEST": {"a.test:88"}, "B.TEST": {"b.test:1", "c.test:2"}},
		Domains: map[string]string{".c.test": "C.TEST"}, Paths: map[string][]string{"C.TEST": {"B.TEST"}},
		EncTypes: []int32{18}, ClockSkewSeconds: 7,
	}
	for _, want.KDCsInDNS = range []bool{false, true} {
		c, err := want.Config("A.TEST")
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Summary("A.TEST"); !reflect.DeepEqual(got, want) || c.RealmOf("broker.c.test") != "C.TEST" {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	want.KDCs["B.TEST"] = slices.Repeat([]string{"a.test b.test"}, maxSummaryKDCs)
	if _, err := want.Config("A.TEST"); err == nil {
		t.Error("too many KDCs were accepted")
	}
}
