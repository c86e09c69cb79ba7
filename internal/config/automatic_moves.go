package config

// automaticMoveKeys are read by the active controller, with DescribeBroker.
func automaticMoveKeys() []key {
	return []key{
		{name: "gregor.auto.replace.after.ms", typ: Long, null: true, rule: offOrSecond{}, dynamic: true, access: Unrelated(),
			doc: "Milliseconds that a broker may be gone before its replicas are rebuilt on the others. Unless it is " +
				"set, that is 30 minutes in a cluster that began on the built-in quorum, and off in any other."},
		{name: "gregor.auto.balance.enable", typ: Boolean, def: "false", dynamic: true, access: Unrelated(),
			doc: "Whether the controller balances the cluster by itself when a broker has joined or a disk fills."},
		{name: "gregor.auto.balance.interval.ms", typ: Long, def: "60000", rule: atLeast(100), dynamic: true, access: Unrelated(),
			doc: "Milliseconds between the checks of gregor.auto.balance.enable. All brokers must have run for that long."},
		{name: "gregor.auto.move.rate", typ: Long, def: "52428800", rule: atLeast(1000), dynamic: true, access: Unrelated(),
			doc: "Bytes per second that each broker sends, and that each receives, for automatic moves."},
		{name: "gregor.auto.move.max.partitions", typ: Int, def: "20", rule: between{1, 500}, dynamic: true, access: Unrelated(),
			doc: "Partitions that automatic moves copy at a time."},
	}
}

// offOrSecond is the rule for a time that 0 must not be mistaken to turn off.
type offOrSecond struct{}

func (offOrSecond) problem(v any) (string, string) {
	if n, given := v.(int64); given && n != -1 && n < 1000 {
		return "", "Value must be at least 1000, or -1 for off"
	}
	return "", ""
}

func (offOrSecond) allowed() string { return "at least 1000, or -1 for off" }
