package kafkaenv

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestSecuredDataIsFoundOnOtherVolumes(t *testing.T) {
	for _, dir := range []string{"data", "data/logs", "data/kafka/logs"} {
		root := t.TempDir()
		if err := os.CopyFS(root, fstest.MapFS{
			"proc/self/mountinfo":      {Data: []byte("1 0 0:1 / / rw\n2 1 8:1 /volume /data rw\n")},
			dir + "/" + protectionNote: {},
			"used/meta.properties":     {},
		}); err != nil {
			t.Fatal(err)
		}
		c := containerBelow(root, nil)
		if got := c.SecuredElsewhere("/new"); !slices.Equal(got, []string{c.path("/" + dir)}) {
			t.Errorf("got %q, want %s", got, dir)
		}
		if got := c.SecuredElsewhere("/used"); got != nil {
			t.Errorf("got %q beside a broker's own data", got)
		}
	}
}
