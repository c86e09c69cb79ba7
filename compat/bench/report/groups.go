package report

// groupMetrics are the rows about consumer groups (KIP-848), streams groups (KIP-1071) and share groups (KIP-932).
func groupMetrics() []Metric {
	m := []Metric{
		{"consumer-group-1000/ms", "1,000 members on 10,000 partitions, until settled", "ms", most(1)},
		{"consumer-group-1000/cpu", "… broker CPU above idle", "ms", most(0.5)},
		{"streams-group-100/ms", "100 Streams instances with 2,000 tasks, until settled", "ms", most(1)},
		{"streams-group-100/cpu", "… broker CPU above idle", "ms", most(0.5)},
	}
	for _, workers := range []string{"1", "10", "100"} {
		name := "share-workers/" + workers
		m = append(m,
			Metric{name, "share group, " + workers + " worker(s)", "records/s", least(1.5)},
			Metric{name + "/cpu", "… broker CPU of a record", "ns", nil},
		)
	}
	return m
}
