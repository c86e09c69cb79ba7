package kafkaenv

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"gregor/broker/config"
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

func TestOnlyAFlagOpensSecuredData(t *testing.T) {
	secure := config.Layer{Origin: "/a", Values: map[string]string{"listeners": "SASL_SSL://:9093"}}
	open := config.Layer{Origin: "/a", Values: map[string]string{"num.partitions": "2"}}
	for name, c := range map[string]struct {
		wasNamed bool
		next     File
		refused  bool
	}{
		"mount forgotten":     {false, File{}, true},
		"file recreated":      {false, File{Layer: open}, true},
		"named file is empty": {true, File{Layer: config.Layer{Origin: "/a"}, Named: true}, true},
		"flag added":          {false, File{Layer: open, Named: true}, false},
		"flag dropped":        {true, File{}, false},
		"unchanged":           {false, File{Layer: secure}, false},
	} {
		dirs := []string{t.TempDir()}
		if err := NoteProtection(dirs, File{Layer: secure, Named: c.wasNamed}); err != nil {
			t.Fatal(err)
		}
		if err := CheckProtection(dirs, c.next); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused=%v", name, err, c.refused)
		}
	}
}
