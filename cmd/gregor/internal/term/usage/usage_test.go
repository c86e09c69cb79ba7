package usage

import "testing"

func TestSuggest(t *testing.T) {
	names := []string{"list", "describe", "delete", "--yes", "--bootstrap-server"}
	for typed, want := range map[string]string{
		"lsit": "list", "LIST": "list", "desc": "describe", "--bootstrap": "--bootstrap-server",
		"": "", "x": "", "--no": "", "orders": "",
	} {
		if want != "" {
			want = didYouMean(want)
		}
		if got := Suggest(typed, names); got != want {
			t.Errorf("%q: got %q, want %q", typed, got, want)
		}
	}
}
