package promises

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/go-zookeeper/zk"
)

const chroot = "/kafka"

func dialZooKeeper(t *testing.T, addr string) *zk.Conn {
	silent := slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)
	conn, _, err := zk.Connect([]string{addr}, waitLimit, zk.WithLogger(silent))
	check(t, err)
	t.Cleanup(conn.Close)
	return conn
}

// dumpTree returns the path, version and data of each persistent node, parents first.
func dumpTree(t *testing.T, conn *zk.Conn, path string) []string {
	data, stat, err := conn.Get(path)
	check(t, err)
	if stat.EphemeralOwner != 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("%s %d %#q", path, stat.Version, data)}
	children, _, err := conn.Children(path)
	check(t, err)
	slices.Sort(children)
	for _, child := range children {
		lines = append(lines, dumpTree(t, conn, path+"/"+child)...)
	}
	return lines
}

// loadTree creates the nodes of dumpTree. It restores their versions too, because Kafka's schema uses them as epochs.
func loadTree(t *testing.T, conn *zk.Conn, lines []string) {
	var ops []any
	for _, line := range lines {
		var path string
		var version int32
		var data []byte
		_, err := fmt.Sscanf(line, "%s %d %q", &path, &version, &data)
		check(t, err)
		ops = append(ops, &zk.CreateRequest{Path: path, Data: data, Acl: zk.WorldACL(zk.PermAll)})
		for v := range version {
			ops = append(ops, &zk.SetDataRequest{Path: path, Data: data, Version: v})
		}
	}
	_, err := conn.Multi(ops...)
	check(t, err)
}
