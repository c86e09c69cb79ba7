package policy

// commandImports has the rows of mayImport for cmd.
func commandImports() map[string][]string {
	return map[string][]string{
		"cmd": {"broker", "cmd/gregor/internal"},
	}
}
