package systemtopic

import "testing"

func TestIsInternal(t *testing.T) {
	for name, want := range map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true, "__x": false, "a": false} {
		if IsInternal(name) != want {
			t.Errorf("%s internal: %v", name, !want)
		}
	}
}
