package ecosystem

import (
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gregor/compat/internal/cluster"
	"gregor/compat/internal/postgres"
)

// itemsTopic is where Debezium writes the changes of the table: topic.prefix, schema and table.
const itemsTopic = "shop.public.items"

// testDebezium captures a table through SIGKILL of a broker and of the worker. Each is killed right after a series of
// changes, while their events are on the way.
func testDebezium(t *testing.T, c cluster.Cluster, w *worker) {
	db := postgres.Start(t)
	t.Log("PostgreSQL", db.Exec("SHOW server_version"))
	items := newTable(db)
	w.run(t, "shop", map[string]string{
		"connector.class":      "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname":    db.Host,
		"database.port":        db.Port,
		"database.user":        postgres.User,
		"database.password":    db.Password,
		"database.dbname":      postgres.User,
		"plugin.name":          "pgoutput",
		"topic.prefix":         "shop",
		"exactly.once.support": "required",
		"tombstones.on.delete": "false", // one event for each change
		"poll.interval.ms":     "20",
		// With offsets in the worker's topic, a restarted worker waits until the killed one's transaction times out.
		"offsets.storage.topic": "shop-offsets",
	})
	events := newReader(t, c, itemsTopic)
	items.expectEvents(t, "the snapshot", events)
	items.change()
	items.expectEvents(t, "the first changes", events)

	leader := c.Leader(t, itemsTopic)
	items.change()
	leader.Kill(t)
	items.change()
	items.expectEvents(t, "after the leader was killed", events)
	leader.Up(t)

	items.change()
	w.stop(syscall.SIGKILL)
	items.change()
	w.start(t, w.properties)
	items.expectEvents(t, "after the worker was killed", events)
	items.change()
	items.expectEvents(t, "the last changes", events)
}

// table changes rows, and records the events that must follow.
type table struct {
	db   *postgres.Server
	rows int // inserted so far
	want []string
}

type row struct {
	ID    int
	State string
}

// event describes a change by Debezium's code for the operation, and the row before and after it.
func event(op string, before, after *row) string { return fmt.Sprint(op, " ", before, " ", after) }

// newTable creates the table with the rows for the snapshot.
func newTable(db *postgres.Server) *table {
	items := &table{db: db, rows: 100}
	db.Exec(fmt.Sprintf(`
		CREATE TABLE items (id integer PRIMARY KEY, state text NOT NULL);
		ALTER TABLE items REPLICA IDENTITY FULL;
		INSERT INTO items SELECT id, 'old' FROM generate_series(1, %d) AS id;`, items.rows))
	for id := 1; id <= items.rows; id++ {
		items.want = append(items.want, event("r", nil, &row{id, "old"}))
	}
	return items
}

// change inserts and updates 100 rows, and deletes every second of them.
func (items *table) change() {
	var sql strings.Builder
	for range 100 {
		items.rows++
		id := items.rows
		inserted, updated := &row{id, "new"}, &row{id, "sold"}
		fmt.Fprintf(&sql, "INSERT INTO items VALUES (%d, 'new');\n", id)
		fmt.Fprintf(&sql, "UPDATE items SET state = 'sold' WHERE id = %d;\n", id)
		items.want = append(items.want, event("c", nil, inserted), event("u", inserted, updated))
		if id%2 == 0 {
			fmt.Fprintf(&sql, "DELETE FROM items WHERE id = %d;\n", id)
			items.want = append(items.want, event("d", updated, nil))
		}
	}
	items.db.Exec(sql.String())
}

// expectEvents requires that the topic has every change so far, once and in order.
func (items *table) expectEvents(t *testing.T, when string, events *reader) {
	t.Helper()
	var got []string
	for _, r := range events.await(t, len(items.want)) {
		var change struct {
			Op            string
			Before, After *row
		}
		must(t, json.Unmarshal(r.Value, &change))
		got = append(got, event(change.Op, change.Before, change.After))
	}
	expectEqual(t, when, got, items.want)
	t.Logf("%s: %d events", when, len(got))
}
