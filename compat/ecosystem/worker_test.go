package ecosystem

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/maven"
	"gregor/compat/internal/poll"
)

// worker is Kafka Connect in distributed mode, which keeps its configuration, offsets and status in the cluster.
type worker struct {
	*program
	url        string
	properties string // path of the file
}

func startWorker(t *testing.T, c cluster.Cluster) *worker {
	t.Helper()
	libs, err := maven.KafkaPrograms().Ensure(t.Context())
	must(t, err)
	debezium, err := maven.Debezium().Ensure(t.Context())
	must(t, err)
	plugins := t.TempDir()
	must(t, os.Symlink(debezium, filepath.Join(plugins, "debezium")))

	w := &worker{
		program:    newProgram(t, libs+"/*", "org.apache.kafka.connect.cli.ConnectDistributed"),
		url:        "http://" + harness.FreeAddr(t),
		properties: filepath.Join(t.TempDir(), "worker.properties"),
	}
	must(t, os.WriteFile(w.properties, []byte(strings.Join([]string{
		"bootstrap.servers=" + c.Bootstrap(),
		"listeners=" + w.url,
		"plugin.path=" + plugins,
		"group.id=connect",
		"config.storage.topic=connect-configs",
		"offset.storage.topic=connect-offsets",
		"status.storage.topic=connect-status",
		"key.converter=org.apache.kafka.connect.json.JsonConverter",
		"key.converter.schemas.enable=false",
		"value.converter=org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable=false",
		"exactly.once.source.support=enabled",
		// The rest only saves time.
		"plugin.discovery=service_load",
		"offset.storage.partitions=2",
		"status.storage.partitions=1",
		"scheduled.rebalance.max.delay.ms=0",
	}, "\n")), 0o644))
	w.start(t, w.properties)
	return w
}

// run creates a connector, which is deleted at the end of the test, and waits until its one task runs.
func (w *worker) run(t *testing.T, name string, config map[string]string) {
	t.Helper()
	path := "/connectors/" + name
	// The worker refuses requests while it starts and during a rebalance.
	poll.Until(t, patience, func() error { return w.request(http.MethodPut, path+"/config", config, nil) })
	t.Cleanup(func() { _ = w.request(http.MethodDelete, path, nil, nil) }) // one that is left only fills the log
	poll.Until(t, patience, func() error {
		var status struct {
			Tasks []struct{ State, Trace string }
		}
		if err := w.request(http.MethodGet, path+"/status", nil, &status); err != nil {
			return err
		}
		if len(status.Tasks) != 1 || status.Tasks[0].State != "RUNNING" {
			return fmt.Errorf("the tasks of %s are %+v", name, status.Tasks)
		}
		return nil
	})
}

// request calls the REST API, and decodes the response into result unless that is nil.
func (w *worker) request(method, path string, body, result any) error {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body)
	}
	request, err := http.NewRequest(method, w.url+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	case result == nil:
		return nil
	}
	return json.Unmarshal(text, result)
}
