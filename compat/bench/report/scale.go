package report

// scaleMetrics are the rows about nine nodes.
func scaleMetrics() (m []Metric) {
	for _, size := range []struct{ name, label string }{{"nine-nodes-3000", "3,000"}, {"nine-nodes-30000", "30,000"}} {
		for _, row := range [][3]string{
			{"create", "9 nodes, " + size.label + " partitions: create them and write to each", "ms"},
			{"write", "… write to each again", "ms"},
			{"rss", "… memory (RSS) of an idle node, highest", "MB"},
			{"rss-lowest", "… lowest", "MB"},
			{"rss-anonymous", "… without pages of files, highest", "MB"},
			{"cpu", "… CPU of an idle node, highest", "% of a core"},
			{"cpu-lowest", "… lowest", "% of a core"},
			{"files", "… file descriptors of a node, highest", ""},
			{"files-lowest", "… lowest", ""},
			{"metadata-response", "… Metadata response for all topics", "MB"},
			{"metadata-stored", "… the quorum's files on a node, highest", "MB"},
			{"ack-p50", "… ack at 2,000 records/s to one more topic, p50", "ms"},
			{"ack-p99", "… p99", "ms"},
			{"epochs", "… leader epochs raised before the first fault", ""},
			{"node-leaders", "… kill -9 of a node: all partitions have a leader", "ms"},
			{"node-writes", "… and each has taken a write", "ms"},
			{"node-return", "… from its start until all replicas are in sync", "ms"},
			{"controller-leaders", "… kill -9 of the controller: all partitions have a leader", "ms"},
			{"controller-writes", "… and each has taken a write", "ms"},
			{"controller-return", "… from its start until all replicas are in sync", "ms"},
			{"all-leaders", "… start after kill -9 of all: all partitions have a leader", "ms"},
			{"all-writes", "… and each has taken a write", "ms"},
			{"all-return", "… and all replicas are in sync", "ms"},
		} {
			m = append(m, Metric{size.name + "/" + row[0], row[1], row[2], nil})
		}
	}
	return m
}
