package config

const memoryLimit = "gregor.memory.limit.bytes"

func memoryKeys() []key {
	return []key{
		{name: memoryLimit, typ: Long, def: "-1", rule: memorySize{}, access: Unrelated(),
			doc: "Memory that the broker must fit into. It lowers the defaults of the large buffers. " +
				"gregor serve takes it from the cgroup or GOMEMLIMIT unless it is set; -1 is no limit."},
		{name: "gregor.http.memory.bytes", typ: Long, def: "134217728", rule: atLeast(1 << 20), access: Unrelated(),
			doc: "Memory for the bodies, decoded records and pages of records of all HTTP requests together. " +
				"It also limits the size of one body."},
		{name: "gregor.registry.memory.bytes", typ: Long, def: "268435456", rule: atLeast(1 << 20), access: Unrelated(),
			doc: "Memory for the schemas in the registry. When it is used up, new schemas are refused. " +
				"Caches take up to a quarter as much again."},
	}
}

// memorySize is the rule for gregor.memory.limit.bytes. It catches a number that was meant as MiB.
type memorySize struct{}

func (memorySize) problem(v any) (string, string) {
	if n, _ := v.(int64); n != -1 && n < 1<<20 {
		return "", "Value is less than 1 MiB"
	}
	return "", ""
}

func (memorySize) allowed() string { return "-1, or a number of at least 1048576" }

// fitMemory lowers the defaults of the large buffers to a part of the memory limit. The parts leave room for the one
// request of each budget that may exceed it, for the state of partitions and connections, and for garbage.
func (b *builder) fitMemory() {
	s := b.server
	limit := s.integer(memoryLimit)
	if limit < 0 {
		return
	}
	const mib, queuedDefault = 1 << 20, 256 << 20
	for _, share := range []struct {
		name         string
		divisor, low int64
	}{
		{"queued.max.request.bytes", 16, 2 * mib},
		{"gregor.http.memory.bytes", 16, 2 * mib},
		{"gregor.registry.memory.bytes", 8, 2 * mib},
		{"log.cleaner.dedupe.buffer.size", 16, 2 * mib * max(1, s.integer("log.cleaner.threads"))},
		{"replica.fetch.response.max.bytes", 64 * max(1, s.integer("num.replica.fetchers")), mib},
	} {
		current, fitting := s.integer(share.name), max(share.low, limit/share.divisor)
		if share.name == "queued.max.request.bytes" && current <= 0 { // also if given, since that asks for the default
			current = queuedDefault
		} else if s.given(share.name) || share.name == "gregor.registry.memory.bytes" && s.text(registryListener) == "" {
			continue
		}
		if fitting < current {
			s.values[share.name] = fitting
			b.fitted = append(b.fitted, share.name)
		}
	}
}
