package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const defaultZooKeeperPort = "2181"

// followEarlierRun makes the options fit the data that an earlier run has left, or says why they cannot.
func (c *cluster) followEarlierRun() error {
	const afresh = "or start afresh by removing it or setting CLUSTER_DIR"
	switch onQuorum := c.has("broker-1", "gregor-quorum"); {
	case onQuorum && c.usesZooKeeper():
		return fmt.Errorf("the cluster in %s runs without ZooKeeper; leave out ZOOKEEPER_PORT, %s", c.dir, afresh)
	case onQuorum:
		// The members find each other at the addresses in their log. Brokers can be added at the end of the list.
		if ports := c.earlierPorts(); ports != "" && !strings.HasPrefix(strings.Join(c.brokerPorts, ",")+",", ports+",") {
			return fmt.Errorf("the cluster in %s has the ports %s; set BROKER_PORTS=%[2]s, %s", c.dir, ports, afresh)
		}
	case c.has("zookeeper") && !c.usesZooKeeper():
		c.zooKeeperPort = defaultZooKeeperPort
		fmt.Printf("The cluster in %s was made with ZooKeeper, and goes on using it. For one without ZooKeeper, "+
			"remove it or set CLUSTER_DIR.\n", c.dir)
	}
	return nil
}

func (c *cluster) has(path ...string) bool {
	_, err := os.Stat(filepath.Join(c.dir, filepath.Join(path...)))
	return err == nil
}

// earlierPorts returns the BROKER_PORTS of the last run on the built-in quorum, or "" if they are unknown.
func (c *cluster) earlierPorts() string {
	text, _ := os.ReadFile(filepath.Join(c.dir, "broker-1.properties"))
	_, rest, _ := strings.Cut(string(text), "\ngregor.cluster=")
	nodes, _, _ := strings.Cut(rest, "\n")
	return strings.ReplaceAll(nodes, address(""), "")
}
