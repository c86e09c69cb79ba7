package report

import "slices"

// comparison is the three rows of a figure from work.Env.Compare.
func comparison(key, label, unit, baseline string, goal *Goal) []Metric {
	return []Metric{
		{key, label, unit, nil},
		{key + "-baseline", "… " + baseline, unit, nil},
		{key + "-ratio", "… ratio", "", goal},
	}
}

func featureMetrics() (m []Metric) {
	const cpu, wall, scan = "ms of CPU", "ms", "kcat and grep"
	for _, row := range []struct {
		name, label, unit, baseline string
		goal                        *Goal
	}{
		{"find-single", "a search, with one record in each batch", cpu, scan, lessThan(0.5)},
		{"find-ten", "a search, with ten records in each batch", cpu, scan, lessThan(0.5)},
		{"find-many", "a search with many matches", cpu, scan, lessThan(1.5)},
		{"lookup-wide", "lookups with the key index in 1,000 partitions", cpu, "in one partition", lessThan(20)},
		{"avro-check", "transitive checks of Avro with 50 large versions", cpu, "of Protobuf", lessThan(12)},
		{"queue-first", "the first job of a new queue", wall, "the second", lessThan(2)},
		{"produce-json-schema", "producing with a JSON Schema", cpu, "kcat, unchecked", lessThan(6)},
		{"export-schemas", "apply --export with many schemas", cpu, "schema list", lessThan(4)},
		{"decode-protobuf", "decoding Protobuf", cpu, "Avro", lessThan(1.5)},
		{"delay-scattered", "delivering large records with scattered delays", cpu, "rising delays", lessThan(1.5)},
		{"dump-json", "data log dump --format json", cpu, "kcat -J", lessThan(0.7)},
		{"produce-one", "producing one record", cpu, "kcat", lessThan(2)},
		{"import", "data import", cpu, "cksum of the segments", nil},
		{"logins", "logins with TLS and SCRAM, all at once", cpu, "one after the other", nil},
		{"find-cold", "a search on a cold cache", wall, scan, nil},
		{"lookup-cold", "a lookup with the key index on a cold cache", wall, scan, nil},
		{"restore-wide", "restoring a topic with many partitions", cpu, "ten topics with a tenth each", nil},
		{"check-queues", "apply --check with many queues", cpu, "with as many topics", nil},
		{"download", "the console's download of matches", cpu, "consume --format json", nil},
		{"dump-text", "data log dump --records", cpu, "kcat -f", nil},
	} {
		m = append(m, comparison(row.name+"/ms", row.label, row.unit, row.baseline, row.goal)...)
	}
	return m
}

func commandMetrics() (m []Metric) {
	for _, row := range [][2]string{
		{"cli-gregor/produce", "gregor produce"}, {"cli-kcat/produce", "kcat -P"},
		{"cli-gregor/consume", "gregor consume"}, {"cli-kcat/consume", "kcat -C"},
		{"cli-kcat-tuned/consume", "kcat -C, tuned"},
	} {
		m = append(m,
			Metric{row[0], row[1], "MB/s", nil},
			Metric{row[0] + "-cpu", "… CPU of the command", "s/GB", nil},
			Metric{row[0] + "-rss", "… its peak memory (RSS)", "MB", nil})
	}
	return m
}

func mirrorMetrics() (m []Metric) {
	for _, size := range [][2]string{{"6", "6"}, {"1000", "1,000"}, {"10000", "10,000"}} {
		for _, copier := range [][2]string{{"mirror-", "gregor mirror"}, {"mirrormaker-", "MirrorMaker 2"}} {
			for _, row := range [][3]string{
				{"mb", copier[1] + ", " + size[1] + " partitions", "MB/s"},
				{"cpu", "… CPU", "s/GB"},
				{"broker-cpu", "… of which the broker's", "s/GB"},
				{"rss", "… peak memory (RSS)", "MB"},
				{"broker-rss", "… of which the broker's", "MB"},
				{"load", "… load while the lag is measured", "MB/s"},
				{"p50", "… lag, p50", "ms"},
				{"p99", "… lag, p99", "ms"},
			} {
				m = append(m, Metric{copier[0] + size[0] + "/" + row[0], row[1], row[2], nil})
			}
		}
	}
	return m
}

func tieredMetrics() (m []Metric) {
	add := func(name, baseline string, rows ...[3]string) {
		for _, row := range rows {
			m = append(m, comparison(name+"/"+row[0], row[1], row[2], baseline, nil)...)
		}
	}
	cpu, p99 := [3]string{"cpu", "CPU of that", "s/GB"}, [3]string{"p99", "p99 of that", "ms"}
	add("tiered-consume", "bare reads", [3]string{"mb", "catching up from the store", "MB/s"}, cpu)
	add("tiered-consume-30ms", "bare reads", [3]string{"mb", "catching up with 30 ms for each request", "MB/s"}, cpu)
	add("tiered-produce", "an ordinary topic", [3]string{"mb", "producing to a tiered topic", "MB/s"}, cpu)
	add("tiered-ack", "an ordinary topic", [3]string{"p50", "ack on a tiered topic, p50", "ms"}, p99)
	for _, load := range [][2]string{
		{"backup-load", "a backup"}, {"backup-sink", "a backup to a sink"}, {"backup-upload", "a bare upload"},
	} {
		add(load[0], "without it", [3]string{"p50", "ack beside " + load[1] + ", p50", "ms"}, p99, cpu,
			[3]string{"memory", "memory of that", "MB"})
		m = append(m, Metric{load[0] + "/age", "highest age of that backup", "s", nil})
	}
	return slices.Concat(m,
		comparison("backup-restore/mb", "restoring", "MB/s", "a download to the disk", nil),
		comparison("backup-restore/dropped", "restoring", "MB/s", "a download that drops the bytes", nil))
}
