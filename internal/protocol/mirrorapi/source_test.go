package mirrorapi

import (
	"encoding/json"
	"testing"
)

func TestStoredKerberosConfig(t *testing.T) {
	for want, keep := range map[string]bool{
		`{"enctypes":[18],"clock_skew_seconds":300}`:                        false,
		`{"enctypes":[18],"clock_skew_seconds":300,"keep_host_names":true}`: true,
	} {
		got, err := json.Marshal(KerberosConfig{EncTypes: []int32{18}, ClockSkewSeconds: 300, KeepHostNames: keep})
		if err != nil || string(got) != want {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}
