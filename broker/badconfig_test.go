package broker

import (
	"path/filepath"
	"testing"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
)

// TestInvalidConfigDeletesNothing: a topic whose configuration a tool wrote badly is not cleaned by the broker's defaults after a start, and keeps its valid keys.
func TestInvalidConfigDeletesNothing(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	b.dial().AutoCreate("a")
	b.stopClean()
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	const own = `{"version":1,"config":{"retention.ms":"-1","cleanup.policy":"x","max.message.bytes":"5000"}}`
	err = tree.Multi(t.Context(), meta.SetOp(meta.TopicConfigPath("a"), []byte(own), meta.AnyVersion))
	if err == nil {
		err = tree.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	b = startBroker(t, dir)
	for _, name := range []string{"a", "b"} { // as found at the start, and as a controller tells of one
		if name == "b" {
			b.admin.Lock()
			_, err := b.place(t.Context(), []placement{{name: name, own: map[string]string{"retention.ms": "-1", "cleanup.policy": "x", "max.message.bytes": "5000"}}})
			b.admin.Unlock()
			if err != nil {
				t.Fatal(err)
			}
		}
		c := b.catalog.ByName(name).Config()
		if c.CleanupPolicy.Delete || c.CleanupPolicy.Compact || c.RetentionMs != -1 || c.MaxMessageBytes != 5000 {
			t.Errorf("configuration of %s in force is %+v", name, *c)
		}
	}
}

// TestDynamicConfigThatDoesNotFit: a key that was set at run time and does not go with what the file says now has no effect after a start; the others
// have, and it can be corrected.
func TestDynamicConfigThatDoesNotFit(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	if got := b.dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("advertised.listeners", "PLAINTEXT://a.example:9092"), kafkatest.Set("log.retention.ms", "-1")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	b.stopClean()
	b = newBroker(t, Config{}, dir, "listeners", "INSIDE://127.0.0.1:0", "listener.security.protocol.map", "INSIDE:PLAINTEXT")
	if err := b.Start(t.Context()); err != nil {
		t.Fatal("the broker does not start: ", err)
	}
	t.Cleanup(b.stopClean)
	c := b.dial()
	if got := c.Brokers(); got != b.Addr() {
		t.Errorf("a client is told %s, want %s", got, b.Addr())
	}
	if got := b.settings().Defaults.RetentionMs; got != -1 {
		t.Errorf("log.retention.ms is %d, want -1", got)
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Delete("advertised.listeners")); got != kafkatest.Altered {
		t.Error(got)
	}
}
